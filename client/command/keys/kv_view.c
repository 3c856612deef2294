/* kv_view: see kv_view.h. */
#include "client/command/keys/kv_view.h"

#include "client/command/condition.h"
#include "client/command/text/life.h"
#include "client/command/text/text.h"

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
    condition_show_version(&r->version, shown);
    printf("VERSION    %s\n", shown);
    if (e->expires_ms) {
        text_show_moment(e->expires_ms, shown, sizeof(shown));
        life_show(e->ttl_ms, left, sizeof(left));
        printf("EXPIRES    %s, in %s\n", shown, left);
    }
    printf("REPLICAS   %u answered\n", r->replicas);
}

void kv_view_version_line(const struct cli *cli, const struct quoit_version *version)
{
    char text[CONDITION_VERSION_BYTES] = "";

    if (version)
        condition_show_version(version, text);
    if (cli->opt.of[OPT_WITH_VERSION])
        puts(text);
}

int kv_view_value(const struct cli *cli, struct slice value)
{
    if (cli_write(cli, value) == -QUOIT_ERR_NO_MEMORY)
        return report_exit(CLI_ERROR, "%s: out of memory", cli->verb->name);
    if (cli->out_tty)
        putchar('\n');
    return CLI_OK; /* cli_finish reports errors of stdout */
}

void kv_view_say_written(const struct cli *cli, const char *what, struct slice key,
                         const struct quoit_result *r, const struct quoit_expiry *e,
                         enum quoit_existed existed)
{
    char shown[CLI_SHOWN_KEY_BYTES], moment[64] = "";
    bool is_del = !strcmp(what, "del");
    const char *before = "";

    if (cli_is_json(cli) || !(cli->verbose || (cli->err_tty && !cli->quiet)))
        return;
    cli_show_key(cli, key, shown);
    if (is_del && existed == QUOIT_EXISTED_NO) {
        report("del %s: the key did not exist", shown);
        return;
    }
    if (is_del && existed == QUOIT_EXISTED_YES)
        before = "the key existed, and is deleted; ";
    else if (existed == QUOIT_EXISTED_NO)
        before = "the key is new; ";
    if (e->expires_ms)
        text_show_moment(e->expires_ms, moment, sizeof(moment));
    report("%s %s: %ssynced on %u %s (%s)%s%s", what, shown, before, r->replicas,
           r->replicas == 1 ? "replica" : "replicas", r->node, *moment ? "; expires " : "", moment);
}
