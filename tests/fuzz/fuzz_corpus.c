/* Writes the seed corpus: fuzz_corpus DIR makes DIR/frame, DIR/request ... with one file for each
 * sample message, in the form that the fuzzers read (a byte of choice, then the bytes).
 */
#include "proto/wire/wire_batch.h"
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "server/core/record/txn_items.h"
#include "storage/log/log_group.h"
#include "storage/log/log_record.h"
#include "storage/record.h"
#include "tests/unit/core/lua_scripts.h"
#include "tests/unit/core/redis_rig.h"
#include "tests/unit/proto/wire_sample.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

static const char *root;

static void write_file(const char *folder, size_t number, uint8_t choice, struct slice bytes)
{
    char path[4096];

    snprintf(path, sizeof(path), "%s/%s", root, folder);
    mkdir(path, 0777);
    snprintf(path, sizeof(path), "%s/%s/seed-%zu", root, folder, number);
    FILE *f = fopen(path, "wb");
    if (!f || fputc(choice, f) == EOF || fwrite(bytes.data, 1, bytes.len, f) != bytes.len ||
        fclose(f) != 0) {
        perror(path);
        exit(1);
    }
}

static void must(int r)
{
    if (r < 0) {
        fprintf(stderr, "cannot pack: %s\n", err_text(r));
        exit(1);
    }
}

/* One message: its body for its own fuzzer, and its frame at the end of the stream for the framing.
 */
static void write_message(const char *folder, size_t number, struct buf *frame, struct buf *stream)
{
    write_file(
        folder, number, 0xff,
        slice_of(frame->data + LIMIT_FRAME_HEADER_BYTES, frame->len - LIMIT_FRAME_HEADER_BYTES));
    if (frame->len < 64)
        must(buf_append_slice(stream, buf_slice(frame)));
    frame->len = 0;
}

static void write_batches(struct buf *frame, struct buf *stream)
{
    struct wire_peer msgs[4];
    const struct wire_peer *list[] = {&msgs[0], &msgs[1], &msgs[2], &msgs[3]};

    for (size_t t = 0; t < sizeof(sample_plain_types) / sizeof(*sample_plain_types); t++) {
        for (uint32_t i = 0; i < 4; i++)
            msgs[i] = sample_plain_peer(sample_plain_types[t], i);
        must(wire_batch_pack(list, 4, frame) ? 0 : -ERR_NO_MEMORY);
        write_message("peer", SAMPLE_PEERS + t, frame, stream);
    }
}

/* Two records for the walk, and a whole group with them. */
static void write_log(void)
{
    uint8_t group[LOG_GROUP_HEADER_BYTES + 2 * LOG_RECORD_HEADER_BYTES + 5] = {0};
    uint8_t *records = group + LOG_GROUP_HEADER_BYTES;
    struct log_group g = {.format = LOG_GROUP_FORMAT,
                          .log_id = 1,
                          .generation = 1,
                          .seq = 1,
                          .count = 2,
                          .length = sizeof(group) - LOG_GROUP_HEADER_BYTES};
    struct iovec iov = {.iov_base = records, .iov_len = g.length};

    log_record_encode(1, 5, records);
    log_record_encode(2, 0, records + LOG_RECORD_HEADER_BYTES + 5);
    log_group_encode(&g, &iov, 1, group);
    write_file("log", 0, 1, slice_of(records, g.length));
    write_file("log", 1, 0, slice_of(group, sizeof(group)));
}

static void write_log_record(size_t number, uint8_t type, const struct log_pieces *p)
{
    uint8_t bytes[1024];
    size_t len = LOG_RECORD_HEADER_BYTES;

    for (size_t i = 0; i < p->n; len += p->piece[i++].len)
        slice_put(bytes + len, p->piece[i]);
    log_record_encode(type, (uint32_t)(len - LOG_RECORD_HEADER_BYTES), bytes);
    write_file("log", number, 1, slice_of(bytes, len));
}

/* Of buckets with their own partitions: the wipe of an interval, and a state of each scheme. */
static void write_log_own(void)
{
    const struct state state = {.kind = STATE_LWW, .version = {5, 9}};
    uint8_t store_key[STORE_KEY_BYTES_MAX];
    struct store_band_bytes band;
    struct log_pieces p;

    log_record_wipe(store_band_range(3, &band), 1, &p);
    write_log_record(2, LOG_WIPE, &p);
    for (enum scheme scheme = SCHEME_RANGE; scheme <= SCHEME_HASH; scheme++) {
        struct key key = {
            .bucket = bucket_id(scheme, 4), .partition = slice_str("eu:7"), .sort = slice_str("s")};
        size_t len = store_key_encode(order_token(3, 9, 77), &key, store_key);

        log_record_state(slice_of(store_key, len), &state, &p);
        write_log_record(2 + scheme, LOG_STATE, &p);
        log_record_states_head(slice_of(store_key, len), &state, p.head);
        write_log_record(12 + scheme, LOG_STATES, &p);
    }
}

/* A record without optional fields, and one with all of them. The fuzzer makes their checksums. */
static void write_records(void)
{
    static const struct state states[] = {{.kind = STATE_LWW, .version = {5, 9}},
                                          {.kind = STATE_STRONG,
                                           .version = {5, 9},
                                           .expires_ms = 3,
                                           .origin = {4, 6},
                                           .request_id = 7}};
    uint8_t record[RECORD_HEADER_BYTES_MAX + STATE_HASH_BYTES] = {0};

    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
        record_header_encode(slice_str("k"), &states[i], record);
        write_file("record", i, 1,
                   slice_of(record, record_header_bytes(&states[i]) + STATE_HASH_BYTES));
    }
}

/* The access value alone, and in a ring. */
static void write_access(void)
{
    struct wire_ring ring = *sample_ring_with_buckets();
    struct buf value = {0}, packed = {0};

    must(wire_access_pack(sample_access(), &value));
    write_file("access", 0, 0xff, buf_slice(&value));
    ring.access = buf_slice(&value);
    must(wire_ring_pack(&ring, &packed));
    write_file("ring", 2, 0xff, buf_slice(&packed));
    buf_deinit(&value);
    buf_deinit(&packed);
}

/* A file of each format. */
static void write_import(void)
{
    static const struct {
        uint8_t choice;
        const char *text;
    } files[] = {
        {0, " key, sort_key, value\na, \"1\nb, \"2\" 3\nc, 4\n"},
        {1, " {\"n\":1,\"kvs\":[{\"key\":\"YQ==\",\"create_revision\":1,\"mod_revision\":1}],\"m\":"
            "{}}"},
        {0, " key,value\na,\"x, \"\"y\"\"\"\r\nb,2\n"},
        {4, " sep=;\nid;a\n1;2\n"},
        {1, " {\"key\":\"a\",\"value\":[1,{\"b\":\"}\"}]}\n"},
        {13, " [{\"a\":1,\"b\":{\"c\":2.50}},\n{}]"},
        {68, "\2a;b\n-1.234,5e3;TRUE\n+07;1.5\n"},
        {2, " a\t1\\n\r\nb\t2\r\n"},
        {3, " a\t1\n"},
        {128,
         "\11{t:day}:{a}\t{t:utc}/{:row}\nt,a\n2024-03-14T09:30:00.25+02:00,x\n20240314T09Z,y\n"},
        {128, "\1{{{:row}}}\t\nTitle;\na;t\n1;14.03.24 9:30\n"},
        {129, "\6{b.t:hour}\t{b.t:utc-ns}\n{\"r\":[{\"b\":{\"t\":1710408600250.5}},{}]}"},
        {129, "\11{:row}\t\n{\"r\":[{\"a\":1},{\"a\":2}]}"},
        {3, "\3"
            "20240314093000"},
    };

    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        write_file("import", i, files[i].choice, slice_str(files[i].text));
}

/* Page tokens without their checksum; the byte of choice is their format. Join tokens, as bytes and
 * as text. */
static void write_tokens(void)
{
    static const char of_key[] = "hashhash\0\1"
                                 "\0\0\0\0\0\5\0\4room7";
    static const char with_gap[] = "hashhash\4\0"
                                   "\0\2\0\3\0\0"
                                   "\0\11\3\377\0\6\0\0cursor";
    static const char of_join[] = "luster-16-bytes"
                                  "made--ms"
                                  "\1the-fingerprint-of-the-authority"
                                  "\0\2n2\0\3db2"
                                  "\1\0\10db1:7400\0\12[::1]:7401"
                                  "and-then-thirty-two-secret-bytes";

    write_file("token", 2, 'c', slice_of(of_join, sizeof(of_join) - 1));
    write_file("token", 3, 'q', slice_str("uoit-join-1.AAAA"));
    write_file("token", 0, 1, slice_of(of_key, sizeof(of_key) - 1));
    write_file("token", 1, 1, slice_of(with_gap, sizeof(with_gap) - 1));
    /* The runs of a watch on the shared ring, and of one in a range bucket with an event. */
    write_file("token", 4, 2, slice_str("\x49\x3f\x37\7"));
    write_file("token", 5, 2, slice_str("\x41\5\1m\x43\6sixteen-of-bytes"));
}

/* The fuzzer makes its own handshakes: a seed is a way of fuzz_tls.c and one edit or a text. */
static void write_selects(void)
{
    static const char *const texts[] = {
        "SELECT * FROM b USE INDEX (g) WHERE a.b[0] IN (1, 'x''y', NULL, TRUE) LIMIT ?;",
        "SELECT a AS x, count(*), avg(\"b c\") FROM 'b' GROUP BY x ORDER BY 2 DESC, min(.d) ASC",
        "SELECT o._key, u.* FROM b o LEFT OUTER JOIN c AS u ON u._key = o.a -- comment",
        "SELECT _value FROM b WHERE _key BETWEEN 'a' AND ? AND _sort LIKE ? ESCAPE '!' /* c */",
        "SELECT sum(a) FROM b USE INDEX () WHERE NOT (-1.5e3 <= a OR _key IS NOT NULL) AND b <> 1",
        "WITH RECURSIVE r(a) AS (VALUES (1) UNION ALL SELECT a + 1 FROM r) SELECT * FROM r, b",
        "SELECT DISTINCT x.a.b FROM (SELECT * FROM b) x FULL JOIN u ON u._key = c WHERE a > 1 + 1",
        "SELECT substr(a, 1, 2) h, count(DISTINCT c) FROM b GROUP BY h HAVING h ILIKE 'x_'",
        "SELECT sum(a) FILTER (WHERE 1 IN c) OVER (ORDER BY c NULLS LAST ROWS 1 PRECEDING) FROM b",
        "SELECT CASE WHEN EXISTS (SELECT 1 FROM json_each(a)) THEN CAST(a->0 AS INT) END FROM b"};

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        write_file("sql", i, ' ', slice_str(texts[i]));
        write_file("binder", i, ' ', slice_str(texts[i]));
    }
}

static void write_resp(void)
{
    write_file("resp", 0, 0, slice_str("*2\r\n$3\r\nGET\r\n$10\r\n0123456789\r\n*-1\r\n*0\r\n"));
    write_file("resp", 1, 4, slice_str("SET \"a\\x41\\n\" 'b\\'c'\r\nPING\n"));
}

static void write_tls(void)
{
    static const char edit[] = "\1\0\50\1";

    for (uint8_t way = 0; way < 4; way++)
        write_file("tls", way, way, slice_of(edit, sizeof(edit) - 1));
    write_file("tls", 4, 4, slice_str("quoit://node/000102030405060708090a0b0c0d0e0f/n%2F1"));
    write_file("tls", 5, 5, slice_str("\xef\xbb\xbf-----END X----------BEGIN X-----\r\n"));
}

/* An intent, a decision, and the items of each sample transaction as if they were of one key. */
static void write_txn(const struct wire_request requests[SAMPLE_REQUESTS])
{
    const struct intent intent = {
        .changes = true, .before.value = slice_str("old"), .after.value = slice_str("new")};
    const struct decision_intent listed = {.first = slice_str("key"), .second = slice_str("sort")};
    uint8_t bytes[1024], *end;

    intent_write(&intent, bytes);
    write_file("txn", 0, 0, slice_of(bytes, intent_bytes(&intent)));
    end = decision_write(&(struct decision){.kind = DECISION_COMMITTED}, bytes);
    end = decision_write_intent(&listed, end);
    write_file("txn", 1, 1, slice_of(bytes, (size_t)(end - bytes)));
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++) {
        if (requests[i].op != OP_TXN)
            continue;
        end = txn_items_write_head(&(struct txn_items_head){0}, bytes);
        for (uint32_t j = 0; j < requests[i].u.txn.n_items; j++)
            end = txn_items_write(&requests[i].u.txn.items[j], j, end);
        write_file("txn", 2 + i, 3, slice_of(bytes, (size_t)(end - bytes)));
    }
}

#define BYTES(literal) slice_of(literal, sizeof(literal) - 1)

static void write_queries(void)
{
    /* The paths a and _key; a IN (1, "x") AND NOT _key LIKE 'b%'. Then the items, groups, orders,
     * limit and a value of 9 bytes. */
#define CONDITION "\1\2\0\4\0\1\1a\0\1\1\4\10\0\0\2\x10\1\x30\1x\11\1\0\1\x30\1b\15\13"
#define END "\0\0\0\0\0\0\0\2{\"a\":1.0}"
    write_file("program", 0, 9, BYTES(CONDITION "\2\1\0\2\0\0\0" END));
    write_file("program", 1, 9, BYTES(CONDITION "\2\1\0\2\0\0\1\0\1" END));
    write_file("program", 2, 9, BYTES(CONDITION "\4\1\0\3\0\6\0\10\1\1\0\1\2\0" END));
    write_file("block", 0, 3, BYTES("\1\2k1v1\0\1\0k2\x17\2\3k33abc\4\0\1\6\0\2\x10\0\3\x20\0\4"));
    write_file("fold", 0, 16, BYTES("\x30\1k\x30\0\2\x40\3[1]\x30\1l\x30\0\0\x10\7"));
    write_file("fold", 1, 8 + 5, BYTES("\x30\1a\x10\2\x10\2\x10\5\x27\x3f\xf8\0\0\0\0\0\0\0"));
    write_file("http", 0, 'P',
               BYTES("UT\n"
                     "/v1/buckets/b/keys/YQ?encoding=base64url&ttl=1h&timeout=1s&where=n+%3D1\n"
                     "\n"
                     "v"));
    write_file("http", 1, 'G',
               BYTES("ET\n"
                     "http://a/v1/buckets/b/keys/a%2F?sort=s\n"
                     "W/\"0000000000000001-0000000000000002\"\n"));
    write_file("http", 2, 'P',
               BYTES("ATCH\n"
                     "/v1/buckets/b/keys/k\n"
                     "\n"
                     "{\"merge\":{},\"increment\":{\"n\":1},\"where\":\"n>?\",\"params\":[1.5]}"));
    write_file(
        "http", 3, 'P',
        BYTES(
            "OST\n"
            "/v1/transactions\n"
            "Basic YTpi\n"
            "{\"items\":[{\"op\":\"put\",\"bucket\":\"b\",\"key_b64\":\"YQ==\",\"value\":[1]}]}"));
    write_file("http", 4, 'P',
               BYTES("OST\n"
                     "/v1/batch\n"
                     "[::2]:1, ::1\n"
                     "{\"items\":[{\"op\":\"get\",\"bucket\":\"b\",\"key\":\"k\"}]}"));
    write_file("patch", 0, 'a',
               BYTES(".b\n{\"a\":{\"b\":[1],\"c\":null},\"\\u0064\":{}}\n"
                     "{\"a\":{\"b\":0}, \"d\":true, \"a\":{\"c\":\"x\",\"e\":null}}"));
    write_file("patch", 1, 'a', BYTES("[1].n\n-1.5e2\n{\"a\":[0,{\"n\":99.95}]}"));
    write_file("patch", 2, 'n', BYTES("\n\3\1\0\4\0\1\1n\0\2-1{\"m\":1}\n{\"n\":1}"));
    write_file("document", 0, 'b',
               BYTES(".\"c d\"[1]\n{\"a\":[true,-1.5e3,null],\"b\":{\"c d\":[18446744073709551615,"
                     "\"\\ud83d\\ude00\\n\xc3\xa9\"]}, \"\\u0061\":[{},false]}"));
}

/* Each command of the table with its fewest words, on a key of its type; then the options. */
static void write_commands(void)
{
    const char *options =
        "SET a 1 XX GET PX 5;SET a 1 IFEQ 1 KEEPTTL;GETEX a PERSIST;EXPIRE a 9 GT;"
        "HSCAN b 0 MATCH [^a-c]* COUNT 5;DELEX a IFNE 1;RENAME b d;SPOP c 2";
    struct buf commands = {0};
    char text[64];

    for (size_t i = 0; i < REDIS_N_COMMANDS; i++) {
        const struct redis_command *c = &redis_commands[i];

        if (!c->run)
            continue;
        snprintf(text, sizeof(text), "%s %c%.*s", c->name, c->name[0] == 'h' ? 'b' : 'a',
                 2 * (abs(c->arity) - 2), " 1 1");
        write_file("commands", 3 + i, 2, slice_str(text));
    }
    write_file("commands", 0, 0, rig_encode(slice_str(options), 2, 1, &commands));
    write_file("commands", 1, 1, slice_str("1:a,1:b,1:c,1:d,"));
    write_file("commands", 2, 6, slice_str(options));
    buf_deinit(&commands);
}

static void write_lua(void)
{
    size_t n = 0;

    for (; n < sizeof lua_samples / sizeof *lua_samples; n++)
        write_file("lua", n, (uint8_t)n, slice_str(lua_samples[n].script));
    for (size_t i = 0; i < sizeof lua_endless / sizeof *lua_endless; i++)
        write_file("lua", n + i, 0, slice_str(lua_endless[i]));
}

int main(int argc, char **argv)
{
    struct wire_request requests[SAMPLE_REQUESTS];
    struct wire_response responses[SAMPLE_RESPONSES];
    struct wire_peer peers[SAMPLE_PEERS];
    struct buf frame = {0}, stream = {0};

    if (argc != 2) {
        fprintf(stderr, "usage: fuzz_corpus DIR\n");
        return 2;
    }
    root = argv[1];
    mkdir(root, 0777);
    sample_requests(requests);
    sample_responses(responses);
    sample_peers(peers);
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++) {
        must(wire_request_pack(&requests[i], &frame));
        write_message("request", i, &frame, &stream);
    }
    for (size_t i = 0; i < SAMPLE_RESPONSES; i++) {
        must(wire_response_pack(&responses[i], &frame));
        write_message("response", i, &frame, &stream);
    }
    for (size_t i = 0; i < SAMPLE_PEERS; i++) {
        must(wire_peer_pack(&peers[i], &frame));
        write_message("peer", i, &frame, &stream);
    }
    write_batches(&frame, &stream);
    struct wire_ring *ring = sample_ring(LIMIT_PARTITIONS_MIN, 3, 3);
    must(wire_ring_pack(ring, &frame));
    write_file("ring", 0, 0xff, buf_slice(&frame));
    sample_ring_free(ring);
    frame.len = 0;
    must(wire_ring_pack(sample_ring_with_buckets(), &frame));
    write_file("ring", 1, 0xff, buf_slice(&frame));
    write_file("frame", 0, 1, buf_slice(&stream));
    write_file("frame", 1, 7, slice_of(stream.data, stream.len / 2));
    write_file("frame", 2, 255, buf_slice(&stream));
    write_access();
    write_log();
    write_log_own();
    write_records();
    write_import();
    write_tokens();
    write_queries();
    write_selects();
    write_resp();
    write_tls();
    write_commands();
    write_lua();
    write_txn(requests);
    buf_deinit(&frame);
    buf_deinit(&stream);
    return 0;
}
