/* kv_view: see kv_view.h. */
#include "client/command/kv_view.h"

#include <inttypes.h>

#include "client/command/life.h"
#include "client/command/text.h"

static json_t *with_version(json_t *object, const struct quoit_result *r)
{
    cli_json_version(object, &r->version);
    cli_json_int(object, "replicas", r->replicas);
    return object;
}

json_t *kv_view_get_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                         const struct quoit_expiry *e)
{
    json_t *object = json_object();

    cli_json_key(cli, object, key);
    json_object_set_new(object, "found", json_boolean(r->code == 0));
    if (r->code == 0)
        cli_json_bytes(object, "value", slice_of(r->value, r->value_len));
    if (e->expires_ms) {
        cli_json_moment(object, e->expires_ms);
        cli_json_int(object, "ttl_ms", e->ttl_ms);
    }
    return with_version(object, r);
}

json_t *kv_view_write_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                           const struct quoit_expiry *e)
{
    json_t *object = json_object();

    cli_json_key(cli, object, key);
    if (e->expires_ms)
        cli_json_moment(object, e->expires_ms);
    return with_version(object, r);
}

void kv_view_table(const struct cli *cli, struct slice key, const struct quoit_result *r,
                   const struct quoit_expiry *e)
{
    char shown[512], size[32], left[64];

    text_show(key, shown, sizeof(shown));
    printf("KEY        %s\n", shown);
    text_show(slice_of(cli->sort, cli->sort_len), shown, sizeof(shown));
    if (*shown)
        printf("SORT KEY   %s\n", shown);
    text_show(slice_of(r->value, r->value_len), shown, sizeof(shown));
    text_show_bytes(r->value_len, size, sizeof(size));
    printf("VALUE      %s\n", shown);
    printf("SIZE       %s\n", size);
    printf("VERSION    %016" PRIx64 "-%016" PRIx64 "\n", r->version.hlc, r->version.actor);
    if (e->expires_ms) {
        text_show_moment(e->expires_ms, shown, sizeof(shown));
        life_show(e->ttl_ms, left, sizeof(left));
        printf("EXPIRES    %s, in %s\n", shown, left);
    }
    printf("REPLICAS   %u answered\n", r->replicas);
}
