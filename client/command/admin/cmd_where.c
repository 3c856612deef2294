/* cmd_where: which nodes hold a key, by the ring. */
#include <inttypes.h>
#include <stdio.h>

#include "client/command/cli.h"
#include "client/command/text/text.h"

static int where_json(struct cli *cli, struct slice key, const struct quoit_place *place)
{
    json_t *object = json_object(), *owners = json_array(), *owner;
    char text[33];
    uint32_t i;

    cli_json_bytes(object, "key", key);
    snprintf(text, sizeof(text), "%016" PRIx64, place->token);
    cli_json_text(object, "token", text);
    json_object_set_new(object, "partition", json_integer(place->partition));
    json_object_set_new(object, "epoch", json_integer((json_int_t)place->epoch));
    for (i = 0; i < place->n_owners; i++) {
        const struct quoit_owner *o = &place->owners[i];

        owner = json_object();
        cli_json_bytes(owner, "node", slice_str(o->node));
        cli_json_id(owner, "id", o->id);
        json_object_set_new(owner, "slot", json_integer(o->slot));
        cli_json_bytes(owner, "client", slice_str(o->client));
        cli_json_bytes(owner, "peer", slice_str(o->peer));
        json_object_set_new(owner, "primary", json_boolean(o->primary));
        json_array_append_new(owners, owner);
    }
    json_object_set_new(object, "owners", owners);
    return cli_json_print(cli, object);
}

static int where_table(struct slice key, const struct quoit_place *place)
{
    char shown[200], name[80], client[300], peer[300];
    uint32_t i;

    text_show(key, shown, sizeof(shown));
    printf("%s   partition %u of %u   token %016" PRIx64 "   epoch %" PRIu64 "\n\n", shown,
           place->partition, place->n_partitions, place->token, place->epoch);
    printf("SLOT  NODE          CLIENTS                 PEERS\n");
    for (i = 0; i < place->n_owners; i++) {
        const struct quoit_owner *o = &place->owners[i];

        text_show(slice_str(o->node), name, sizeof(name));
        text_show(slice_str(o->client), client, sizeof(client));
        text_show(slice_str(o->peer), peer, sizeof(peer));
        printf("%4u  %-12s  %-22s  %-22s%s\n", o->slot, name, client, peer,
               o->primary ? "  primary" : "");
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
        return where_json(cli, key, &place);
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
