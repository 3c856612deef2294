/* region_json: see region_json.h. */
#include "proto/json/region_json.h"

/* Pinned partitions are meant to depend on their region. */
static bool is_fatal(const struct quoit_region_loss *loss)
{
    return loss->stops_voters || loss->n_no_quorum > loss->n_pinned;
}

struct text region_loss_text(const struct quoit_region_loss *loss)
{
    struct text t = text_format("losing %s ", *loss->region ? text_safe(loss->region).s
                                                            : "the nodes without a zone");

    if (is_fatal(loss))
        text_append(&t, "is fatal: %s%s%s would have no majority",
                    loss->n_no_quorum ? text_counted(loss->n_no_quorum, "partition").s : "",
                    loss->n_no_quorum && loss->stops_voters ? " and " : "",
                    loss->stops_voters ? "the voters" : "");
    else
        text_append(&t, "stops %s",
                    loss->n_pinned ? text_counted(loss->n_pinned, "pinned partition").s
                                   : "nothing");
    if (loss->n_no_replica)
        text_append(&t, "; %s would have no replica",
                    text_counted(loss->n_no_replica, "partition").s);
    return t;
}

static json_t *loss_json(const struct quoit_region_loss *loss)
{
    return FIELDS({
        field_text("region", loss->region),
        field_bool("fatal", is_fatal(loss)),
        field_int("partitions_without_quorum", loss->n_no_quorum),
        field_int("partitions_without_replica", loss->n_no_replica),
        field_int("pinned_without_quorum", loss->n_pinned),
        field_bool("stops_voters", loss->stops_voters),
        field_text("text", region_loss_text(loss).s),
    });
}

json_t *region_losses_json(const struct quoit_region_loss *const *losses, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, loss_json(losses[i]));
    return list;
}
