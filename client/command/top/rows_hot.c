/* rows_hot: the lists of keys, partitions, buckets and users, which all show traffic. */
#include "client/command/top/rows.h"
#include "proto/order_key.h"

/* The columns of fill_traffic. */
#define TRAFFIC_COLUMNS                                                                            \
    {"OPS/S", 6}, {"SHARE", 6}, {"READS", 6, LIST_FIGURE, QUOIT_RANK_READS},                       \
        {"WRITES", 6, LIST_FIGURE, QUOIT_RANK_WRITES},                                             \
        {"BYTES/S", 10, LIST_FIGURE, QUOIT_RANK_BYTES},                                            \
    {                                                                                              \
        "MEAN", 8, LIST_EXTRA                                                                      \
    }
#define BAR_COLUMN                                                                                 \
    {                                                                                              \
        "", 6, LIST_BAR                                                                            \
    }
#define KEYS_IN_DETAILS 5 /* of a partition or a bucket */
#define NAME_BYTES 60     /* of a finding's key; a long one must leave room for the sentence */
#define NO_REQUESTS "No requests in the last two seconds."

/* ---- what they share ----------------------------------------------------------------------- */

void rows_rate(struct list_row *row, double per_s)
{
    list_cell(row, (uint64_t)(per_s * 1000), activity_show_rate(per_s).s);
}

void rows_time(struct list_row *row, uint64_t us)
{
    list_cell(row, us, us ? text_us(us).s : "-");
}

static void fill_traffic(const struct quoit_traffic *t, struct list_row *row)
{
    uint64_t bytes = (uint64_t)(t->read_bytes_per_s + t->write_bytes_per_s);

    rows_rate(row, activity_requests(t));
    list_cell(row, row->figures[row->n_cells - 1], activity_show_share(t->share).s);
    rows_rate(row, t->reads_per_s);
    rows_rate(row, t->writes_per_s);
    list_cell(row, bytes, text_bytes(bytes).s);
    rows_time(row, t->latency_us);
}

static void fill_bar(const struct quoit_traffic *t, struct list_row *row)
{
    list_cell(row, (uint64_t)(activity_requests(t) * 1000), "");
}

void rows_describe_traffic(const struct quoit_traffic *t, struct buf *pane)
{
    text_pane_line(pane, "requests", "%s per second, %s of all in the cluster",
                   activity_show_rate(activity_requests(t)).s, activity_show_share(t->share).s);
    text_pane_line(pane, "reads", "%s per second, with %s/s", activity_show_rate(t->reads_per_s).s,
                   text_bytes((uint64_t)t->read_bytes_per_s).s);
    text_pane_line(pane, "writes", "%s per second, with %s/s",
                   activity_show_rate(t->writes_per_s).s,
                   text_bytes((uint64_t)t->write_bytes_per_s).s);
    if (t->latency_us)
        text_pane_line(pane, "latency", "%s on average", text_us(t->latency_us).s);
}

struct text rows_show_finding(const struct quoit_finding *finding)
{
    struct text name = text_shown(slice_of(finding->name.data, finding->name.len), NAME_BYTES);

    return text_format("%s%s%s", name.s, *name.s ? ": " : "", finding->text);
}

void rows_describe_finding(const struct quoit_finding *finding, struct buf *pane)
{
    if (!finding)
        return;
    text_pane_gap(pane);
    text_pane_line(pane, "HOT", "%s", rows_show_finding(finding).s);
    text_pane_line(pane, "FIX", "%s", finding->advice);
}

void rows_describe_key(struct quoit_bytes key, bool is_hidden, struct buf *pane)
{
    if (is_hidden)
        text_pane_line(pane, "key", "(hidden): you may not read it. " CLI_SEE_RIGHTS);
    else if (key.len > 0)
        text_pane_bytes(pane, "key", slice_of(key.data, key.len));
}

/* ---- partitions ---------------------------------------------------------------------------- */

static struct text show_holders(const struct quoit_hot_partition *p)
{
    struct text t = {""};

    for (size_t i = 0; i < p->nodes.n; i++)
        text_append(&t, "%s%s", i ? " " : "", p->nodes.names[i]);
    return t;
}

static size_t count_partitions(const struct poller *f)
{
    return f->activity.n_partitions;
}

static void fill_partition(const struct poller *f, size_t i, struct list_row *row)
{
    const struct quoit_hot_partition *p = f->activity.partitions[i];

    list_identify(row, &p->bucket, sizeof(p->bucket));
    list_identify(row, &p->partition, sizeof(p->partition));
    list_cell(row, p->partition, text_format("%u", p->partition).s);
    list_cell(row, 0, activity_show_partition(p).s);
    fill_traffic(&p->traffic, row);
    list_cell(row, 0, show_holders(p).s);
    list_cell(row, p->n_bytes, p->is_counted ? text_bytes(p->n_bytes).s : "-");
    list_cell(row, p->n_records, p->is_counted ? text_count(p->n_records).s : "-");
    fill_bar(&p->traffic, row);
}

static void describe_place(const struct quoit_hot_partition *p, struct buf *pane)
{
    text_pane_line(pane, "partition", "%u (%s)", p->partition, activity_show_partition(p).s);
    text_pane_line(pane, "holders", "%s (the primary first)", show_holders(p).s);
}

static bool is_in(const struct quoit_hot_key *k, const struct quoit_hot_partition *p)
{
    return k->partition == p->partition && p->bucket == (bucket_is_own(k->bucket) ? k->bucket : 0);
}

/* The hottest keys of the partition, or if that is NULL, of the bucket. */
static void describe_keys(const struct poller *f, const struct quoit_hot_partition *p,
                          uint32_t bucket, struct buf *pane)
{
    for (size_t i = 0, n = 0; i < f->activity.n_keys && n < KEYS_IN_DETAILS; i++) {
        const struct quoit_hot_key *k = f->activity.keys[i];

        if (p ? !is_in(k, p) : k->bucket != bucket)
            continue;
        if (n == 0)
            text_pane_gap(pane);
        text_pane_line(pane, n++ ? "" : "hot keys", "%6s/s  %s",
                       activity_show_rate(activity_requests(&k->traffic)).s,
                       activity_show_key(k->key, k->is_hidden).s);
    }
}

static void describe_partition(const struct poller *f, size_t i, struct buf *pane)
{
    const struct quoit_hot_partition *p = f->activity.partitions[i];

    describe_place(p, pane);
    if (p->is_counted)
        text_pane_line(pane, "size", "%s in %s, in one replica",
                       text_counted(p->n_records, "record").s, text_bytes(p->n_bytes).s);
    text_pane_gap(pane);
    rows_describe_traffic(&p->traffic, pane);
    describe_keys(f, p, 0, pane);
    rows_describe_finding(p->finding, pane);
}

const struct list_kind rows_partitions = {
    .name = "partitions",
    .columns = {{"PART", 5},
                {"OF", 8, LIST_WORDS},
                TRAFFIC_COLUMNS,
                {"HOLDERS", 8, LIST_WORDS},
                {"SIZE", 10, LIST_EXTRA},
                {"RECORDS", 10, LIST_EXTRA},
                BAR_COLUMN},
    .first_sort = 2,
    .part = QUOIT_ACTIVITY_PARTITIONS,
    .count = count_partitions,
    .fill = fill_partition,
    .describe = describe_partition,
    .empty = NO_REQUESTS,
};

/* ---- keys ---------------------------------------------------------------------------------- */

static size_t count_keys(const struct poller *f)
{
    return f->activity.n_keys;
}

static void fill_key(const struct poller *f, size_t i, struct list_row *row)
{
    const struct quoit_hot_key *k = f->activity.keys[i];

    list_identify(row, &k->bucket, sizeof(k->bucket));
    list_identify(row, &k->partition, sizeof(k->partition)); /* all that tells hidden keys apart */
    list_identify(row, k->key.data, k->key.len);
    list_cell(row, 0, activity_show_key(k->key, k->is_hidden).s);
    list_cell(row, 0, k->bucket_name);
    fill_traffic(&k->traffic, row);
    list_cell(row, k->partition, text_format("%u", k->partition).s);
    fill_bar(&k->traffic, row);
}

static void describe_key(const struct poller *f, size_t i, struct buf *pane)
{
    const struct quoit_hot_key *k = f->activity.keys[i];
    const struct quoit_hot_partition *p = NULL;

    for (size_t j = 0; !p && j < f->activity.n_partitions; j++)
        p = is_in(k, f->activity.partitions[j]) ? f->activity.partitions[j] : NULL;
    rows_describe_key(k->key, k->is_hidden, pane);
    text_pane_line(pane, "bucket", "%s", k->bucket_name);
    if (p)
        describe_place(p, pane);
    else
        text_pane_line(pane, "partition", "%u; `quoit where KEY` shows its nodes", k->partition);
    text_pane_gap(pane);
    rows_describe_traffic(&k->traffic, pane);
    rows_describe_finding(k->finding || !p ? k->finding : p->finding, pane);
}

const struct list_kind rows_keys = {
    .name = "keys",
    .columns = {{"KEY", 14, LIST_WORDS},
                {"BUCKET", 7, LIST_WORDS},
                TRAFFIC_COLUMNS,
                {"PART", 5, LIST_EXTRA},
                BAR_COLUMN},
    .first_sort = 2,
    .part = QUOIT_ACTIVITY_KEYS,
    .count = count_keys,
    .fill = fill_key,
    .describe = describe_key,
    .empty = "No key stands out in the last two seconds.",
};

/* ---- buckets ------------------------------------------------------------------------------- */

static size_t count_buckets(const struct poller *f)
{
    return f->activity.n_buckets;
}

static void fill_bucket(const struct poller *f, size_t i, struct list_row *row)
{
    const struct quoit_hot_bucket *b = f->activity.buckets[i];

    list_identify(row, &b->bucket, sizeof(b->bucket));
    list_cell(row, 0, b->name);
    fill_traffic(&b->traffic, row);
    list_cell(row, b->disk_bytes, b->is_counted ? text_bytes(b->disk_bytes).s : "-");
    fill_bar(&b->traffic, row);
}

static void describe_bucket(const struct poller *f, size_t i, struct buf *pane)
{
    const struct quoit_hot_bucket *b = f->activity.buckets[i];

    text_pane_line(pane, "bucket", "%s", b->name);
    if (b->is_counted) {
        text_pane_line(pane, "size", "%s in %s, in all replicas together%s",
                       text_counted(b->n_records, "record").s, text_bytes(b->n_bytes).s,
                       b->may_have_expired ? "; expired ones count until they are purged" : "");
        text_pane_line(pane, "on disk", "about %s", text_bytes(b->disk_bytes).s);
    }
    text_pane_gap(pane);
    rows_describe_traffic(&b->traffic, pane);
    describe_keys(f, NULL, b->bucket, pane);
}

const struct list_kind rows_buckets = {
    .name = "buckets",
    .columns = {{"BUCKET", 10, LIST_WORDS}, TRAFFIC_COLUMNS, {"ON DISK", 10}, BAR_COLUMN},
    .first_sort = 1,
    .part = QUOIT_ACTIVITY_BUCKETS,
    .count = count_buckets,
    .fill = fill_bucket,
    .describe = describe_bucket,
    .empty = NO_REQUESTS,
};

/* ---- users --------------------------------------------------------------------------------- */

static size_t count_users(const struct poller *f)
{
    return f->activity.n_users;
}

static const char *name_of(const struct quoit_hot_user *u)
{
    return *u->name ? u->name : "(no login)";
}

static void fill_user(const struct poller *f, size_t i, struct list_row *row)
{
    const struct quoit_hot_user *u = f->activity.users[i];

    list_identify(row, u->name, strlen(u->name));
    list_cell(row, 0, name_of(u));
    fill_traffic(&u->traffic, row);
    fill_bar(&u->traffic, row);
}

static void describe_user(const struct poller *f, size_t i, struct buf *pane)
{
    const struct quoit_hot_user *u = f->activity.users[i];

    text_pane_line(pane, "user", "%s", name_of(u));
    text_pane_gap(pane);
    rows_describe_traffic(&u->traffic, pane);
    rows_describe_finding(u->finding, pane);
}

const struct list_kind rows_users = {
    .name = "users",
    .columns = {{"USER", 10, LIST_WORDS}, TRAFFIC_COLUMNS, BAR_COLUMN},
    .first_sort = 1,
    .part = QUOIT_ACTIVITY_USERS,
    .count = count_users,
    .fill = fill_user,
    .describe = describe_user,
    .empty = NO_REQUESTS,
};
