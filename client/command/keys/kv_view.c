/* kv_view: see kv_view.h. */
#include "client/command/keys/kv_view.h"

#include "client/command/shared/cli/condition.h"
#include "client/command/shared/text/ttl.h"
#include "proto/text/text.h"

#define SHOWN_BYTES 512 /* of a key or a value in a table */

static json_t *with_version(json_t *object, const struct quoit_result *r)
{
    if (r->version.hlc != 0 || r->version.actor != 0) {
        fields_add(object, field_text("version", condition_show_version(&r->version).s));
        fields_add(object, field_text("written", text_moment(r->version.hlc >> 16).s));
    }
    return fields_add(object, field_int("replicas", r->replicas));
}

json_t *kv_view_get_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                         const struct quoit_expiry *e)
{
    json_t *object = FIELDS({
        cli_field_key(cli, key),
        field_bool("found", r->code == 0),
        FIELD_IF(r->code == 0, field_bytes("value", slice_of(r->value, r->value_len))),
        FIELD_IF(e->expires_ms, cli_field_expiry(e->expires_ms)),
        FIELD_IF(e->expires_ms, field_int("ttl_ms", e->ttl_ms)),
    });

    return with_version(object, r);
}

json_t *kv_view_write_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                           const struct quoit_expiry *e)
{
    struct field expiry = FIELD_IF(e->expires_ms, cli_field_expiry(e->expires_ms));

    return with_version(FIELDS({cli_field_key(cli, key), expiry}), r);
}

struct field kv_view_existed(enum quoit_existed existed)
{
    return FIELD_IF(existed != QUOIT_EXISTED_NOT_KNOWN,
                    field_bool("existed", existed == QUOIT_EXISTED_YES));
}

void kv_view_table(const struct cli *cli, struct slice key, const struct quoit_result *r,
                   const struct quoit_expiry *e)
{
    printf("KEY        %s\n", text_shown(key, SHOWN_BYTES).s);
    if (cli->sort_len > 0)
        printf("SORT KEY   %s\n", text_shown(slice_of(cli->sort, cli->sort_len), SHOWN_BYTES).s);
    printf("VALUE      %s\n", text_shown(slice_of(r->value, r->value_len), SHOWN_BYTES).s);
    printf("SIZE       %s\n", text_bytes(r->value_len).s);
    printf("VERSION    %s\n", condition_show_version(&r->version).s);
    if (e->expires_ms)
        printf("EXPIRES    %s, in %s\n", text_moment(e->expires_ms).s, ttl_show(e->ttl_ms).s);
    printf("REPLICAS   %u answered\n", r->replicas);
}

void kv_view_version_line(const struct cli *cli, const struct quoit_version *version)
{
    if (cli->opt.of[OPT_WITH_VERSION])
        puts(version ? condition_show_version(version).s : "");
}

int kv_view_value(const struct cli *cli, struct slice value)
{
    if (cli_write(cli, value) == -QUOIT_ERR_NO_MEMORY)
        return report_exit(CLI_ERROR, "%s: out of memory", cli->verb->name);
    if (cli->out_tty)
        putchar('\n');
    return CLI_OK; /* cli_finish reports errors of stdout */
}

bool kv_view_is_lost(const char *what, int printed)
{
    if (fflush(stdout) == 0 && !ferror(stdout) && printed == CLI_OK)
        return false;
    report("%s: the write is done, but its result could not be printed.", what);
    return true;
}

void kv_view_say_written(const struct cli *cli, const char *what, struct slice key,
                         const struct quoit_result *r, const struct quoit_expiry *e,
                         enum quoit_existed existed)
{
    bool is_del = !strcmp(what, "del");
    const char *before = "";

    if (cli_is_json(cli) || !(cli->verbose || (cli->err_tty && !cli->quiet)))
        return;
    if (is_del && existed == QUOIT_EXISTED_NO) {
        report("del %s: the key did not exist", cli_show_key(cli, key).s);
        return;
    }
    if (is_del && existed == QUOIT_EXISTED_YES)
        before = "the key existed, and is deleted; ";
    else if (existed == QUOIT_EXISTED_NO)
        before = "the key is new; ";
    report("%s %s: %ssynced on %u %s (%s)%s%s", what, cli_show_key(cli, key).s, before, r->replicas,
           r->replicas == 1 ? "replica" : "replicas", r->node, e->expires_ms ? "; expires " : "",
           e->expires_ms ? text_moment(e->expires_ms).s : "");
}
