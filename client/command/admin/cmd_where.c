/* cmd_where: which nodes hold a key, by the ring. */
#include <inttypes.h>
#include <stdio.h>

#include "client/command/cli.h"
#include "client/command/text/text.h"

static json_t *owner_json(const struct quoit_owner *o)
{
    return FIELDS({
        cli_field_bytes("node", slice_str(o->node)),
        field_id("id", o->id),
        field_int("slot", o->slot),
        cli_field_bytes("client", slice_str(o->client)),
        cli_field_bytes("peer", slice_str(o->peer)),
        field_bool("primary", o->primary),
    });
}

static json_t *where_json(struct slice key, const struct quoit_place *place)
{
    json_t *owners = json_array();

    for (size_t i = 0; i < place->n_owners; i++)
        json_array_append_new(owners, owner_json(&place->owners[i]));
    return FIELDS({
        cli_field_bytes("key", key),
        field_text("token", text_format("%016" PRIx64, place->token).s),
        field_int("partition", place->partition),
        field_int("epoch", place->epoch),
        field_json("owners", owners),
    });
}

static int where_table(struct slice key, const struct quoit_place *place)
{
    printf("%s   partition %u of %u   token %016" PRIx64 "   epoch %" PRIu64 "\n\n",
           text_shown(key, 200).s, place->partition, place->n_partitions, place->token,
           place->epoch);
    printf("SLOT  NODE          CLIENTS                 PEERS\n");
    for (uint32_t i = 0; i < place->n_owners; i++) {
        const struct quoit_owner *o = &place->owners[i];

        printf("%4u  %-12s  %-22s  %-22s%s\n", o->slot, text_safe(o->node).s,
               text_safe(o->client).s, text_safe(o->peer).s, o->primary ? "  primary" : "");
    }
    return CLI_OK;
}

static int where(struct cli *cli, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_place place;
    struct quoit_result r;
    int code;

    if (quoit_ring(cli->q, &options, &r) < 0)
        return report_result(cli, "where", key, &r);
    code = quoit_locate(cli->q, key.data, key.len, &options, &place);
    if (code < 0) {
        r.code = code;
        r.text = quoit_error_text(code);
        r.limit = QUOIT_KEY_BYTES_MAX;
        r.actual = key.len;
        return report_result(cli, "where", key, &r);
    }
    if (cli_is_json(cli))
        return cli_json_print(cli, where_json(key, &place));
    return where_table(key, &place);
}

static int cmd_where(struct cli *cli)
{
    return cli_with_key(cli, where);
}

const struct verb verb_where = {
    .name = "where",
    .usage = "KEY",
    .summary = "Show which nodes hold KEY, whether it exists or not.",
    .about = "Computed from the ring of the first endpoint that answers. The same nodes hold\n"
             "all records of KEY, whatever their sort keys.",
    .examples = "  quoit where user:42\n"
                "  quoit where user:42 -o json\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_HEX),
    .common = OPTIONS(OPT_BUCKET, OPTS_OF_REQUEST),
    .exits = "0 shown, 5 no node reachable or none in a ring, 6 timed out",
    .see_also = "quoit get, quoit ping",
    .min_args = 1,
    .max_args = 1,
    .run = cmd_where,
};
