/* cert_view: see cert_view.h. */
#include "client/command/cert/cert_view.h"

#include <stdarg.h>

#include "client/command/text/text.h"

#define DETAIL_INDENT 11

bool cert_view_talks(const struct cli *cli)
{
    return !cli_is_json(cli) && !cli->quiet;
}

void cert_view_time(uint64_t ms, char ret[VIEW_TIME_BYTES])
{
    char moment[64];

    text_show_moment(ms, moment, sizeof(moment));
    snprintf(ret, VIEW_TIME_BYTES, "%.10s %.5s UTC", moment, moment + 11);
}

const char *cert_view_state(const struct certificate *c)
{
    uint64_t now_ms = certificate_now_ms();

    if (c->who.expires_ms <= now_ms)
        return "expired";
    return c->begins_ms > now_ms ? "not yet valid" : "valid";
}

void cert_view_say(FILE *to, const char *format, ...)
{
    char text[2 * VIEW_WORD_BYTES], shown[2 * VIEW_WORD_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    text_show(slice_str(text), shown, sizeof(shown));
    cli_words_to(to, shown, 0);
}

const char *cert_view_word(const char *word, char ret[VIEW_WORD_BYTES])
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "%+,-./:=@_";
    const char *quote = word[strspn(word, plain)] ? "'" : "";
    char shown[VIEW_WORD_BYTES / 2];
    size_t len = 0;

    text_show(slice_str(word), shown, sizeof(shown));
    len += (size_t)snprintf(ret, 2, "%s", quote);
    for (const char *c = shown; *c && len < VIEW_WORD_BYTES - 16; c++)
        len += (size_t)(*c == '\'' ? snprintf(ret + len, 5, "'\\''")
                                   : snprintf(ret + len, 2, "%c", *c));
    snprintf(ret + len, 2, "%s", quote);
    return ret;
}

const char *cert_view_dir(const struct authority *a, char ret[VIEW_WORD_BYTES])
{
    char word[VIEW_WORD_BYTES];

    *ret = '\0';
    if (strcmp(a->dir, AUTHORITY_DIR_DEFAULT) != 0)
        snprintf(ret, VIEW_WORD_BYTES, " --dir %.1010s", cert_view_word(a->dir, word));
    return ret;
}

const char *cert_view_reach(const struct cli *cli, char ret[VIEW_WORD_BYTES])
{
    bool has_tls = cli->opt.of[OPT_TLS] && !cli->opt.from_env[OPT_TLS];
    bool has_endpoints = cli->opt.of[OPT_ENDPOINTS] && !cli->opt.from_env[OPT_ENDPOINTS];
    char tls[VIEW_WORD_BYTES], endpoints[VIEW_WORD_BYTES];

    snprintf(ret, VIEW_WORD_BYTES, "%s%.500s%s%.500s", has_tls ? " --tls " : "",
             has_tls ? cert_view_word(cli->opt.of[OPT_TLS], tls) : "", has_endpoints ? " -e " : "",
             has_endpoints ? cert_view_word(cli->opt.of[OPT_ENDPOINTS], endpoints) : "");
    return ret;
}

const char *cert_view_address(const struct certificate *node, unsigned port,
                              char ret[VIEW_WORD_BYTES])
{
    char text[HOST_BYTES + 16];
    struct hosts hosts;
    const char *host;

    certificate_hosts(node, &hosts);
    host = hosts.n > 0 && !host_is_wildcard(hosts.list[0]) ? hosts.list[0] : "HOST";
    snprintf(text, sizeof(text), strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);
    return cert_view_word(text, ret);
}

static void detail(const char *label, const char *text)
{
    printf("  %-*s", DETAIL_INDENT - 2, label);
    cli_words(text, DETAIL_INDENT);
}

void cert_view_details(const struct certificate *c, const char *path, const struct wire_id *cluster)
{
    char text[HOSTS_MAX * HOST_BYTES];
    struct hosts hosts;
    size_t len = 0;

    if (c->who.kind == IDENTITY_NODE)
        cluster = &c->who.cluster;
    if (path)
        detail("in", cert_view_word(path, text));
    certificate_hosts(c, &hosts);
    for (size_t i = 0; i < hosts.n; i++)
        len +=
            (size_t)snprintf(text + len, sizeof(text) - len, "%s%s", i ? " " : "", hosts.list[i]);
    if (hosts.n > 0)
        detail("hosts", text);
    if (cluster) {
        cli_id_hex(cluster->b, text);
        detail("cluster", text);
    }
    fingerprint_text(&c->who.key, text);
    detail("key", text);
}

void cert_view_heading(void)
{
    printf("%-20s %-*s  %-20s  %s\n", "WHO", VIEW_KEY_DIGITS, "KEY", "UNTIL", "NOTE");
}

void cert_view_row(const struct certificate *c, const char *note)
{
    char holder[HOLDER_TEXT_BYTES], key[FINGERPRINT_TEXT_BYTES], until[VIEW_TIME_BYTES];

    certificate_holder(c, holder);
    fingerprint_text(&c->who.key, key);
    cert_view_time(c->who.expires_ms, until);
    printf("%-20s %.*s  %s%s%s\n", holder, VIEW_KEY_DIGITS, key, until, *note ? "  " : "", note);
}

json_t *cert_view_json(const struct certificate *c, const char *path, const struct wire_id *cluster)
{
    json_t *object = json_object(), *list = json_array();
    char text[FINGERPRINT_TEXT_BYTES];
    struct hosts hosts;

    if (c->who.kind == IDENTITY_NODE)
        cluster = &c->who.cluster;
    cli_json_text(object, "kind", certificate_kind(c));
    cli_json_text(object, "name", c->who.kind == IDENTITY_OTHER ? NULL : c->who.name);
    if (cluster)
        cli_json_id(object, "cluster", cluster->b);
    else
        cli_json_text(object, "cluster", NULL);
    certificate_hosts(c, &hosts);
    for (size_t i = 0; i < hosts.n; i++)
        json_array_append_new(list, json_string(hosts.list[i]));
    json_object_set_new(object, "hosts", list);
    fingerprint_text(&c->who.key, text);
    cli_json_text(object, "fingerprint", text);
    cli_json_text(object, "state", cert_view_state(c));
    cli_json_moment(object, c->who.expires_ms);
    if (path)
        cli_json_bytes(object, "path", slice_str(path));
    else
        cli_json_text(object, "path", NULL);
    return object;
}

int cert_view_finish(const struct cli *cli, json_t *list)
{
    if (cli_is_json(cli))
        return cli_json_print(cli, json_pack("{s:o}", "certificates", list));
    json_decref(list);
    return CLI_OK;
}
