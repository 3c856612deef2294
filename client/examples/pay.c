/* pay: transfers money in one transaction, and adds interest in a read-modify-write transaction.
 * */
#include <quoit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int transfer(struct quoit *q, const struct quoit_options *bank, int64_t amount)
{
    struct quoit_update take = {.size = sizeof(take),
                                .kind = QUOIT_UPDATE_ADD,
                                .amount = -amount,
                                .condition = QUOIT_IF_AT_LEAST,
                                .at_least = amount};
    struct quoit_update give = {.size = sizeof(give), .kind = QUOIT_UPDATE_ADD, .amount = amount};
    struct quoit_item items[] = {{.key = "ann", .key_len = 3, .update = &take},
                                 {.key = "bob", .key_len = 3, .update = &give}};
    struct quoit_txn txn = {.size = sizeof(txn)};
    int r = quoit_txn(q, items, 2, &txn, bank, NULL);

    if (r == -QUOIT_ERR_UNKNOWN_OUTCOME && (r = quoit_txn_outcome(q, txn.ticket, NULL, NULL)) < 0) {
        fprintf(stderr, "ask later: quoit txn --outcome %s\n", txn.ticket);
        return -QUOIT_ERR_UNKNOWN_OUTCOME;
    }
    return r == QUOIT_DONE_BEFORE ? 0 : r; /* committed, but the results are lost */
}

static int add_interest(struct quoit_tx *tx, void *ctx)
{
    struct quoit_update add = {.size = sizeof(add), .kind = QUOIT_UPDATE_ADD};
    struct quoit_result bob;
    char text[32];
    int r = quoit_tx_get(tx, "bob", 3, NULL, &bob);

    if (r != 0)
        return r; /* aborts */
    snprintf(text, sizeof(text), "%.*s", (int)bob.value_len,
             bob.value_len ? (const char *)bob.value : "");
    add.amount = atoll(text) * *(int *)ctx / 100;
    return quoit_tx_update(tx, "bob", 3, &add, NULL);
}

int main(int argc, char **argv) /* pay ENDPOINTS BUCKET AMOUNT */
{
    struct quoit_options bank = {0};
    struct quoit_config config;
    struct quoit *q = NULL;
    int r, percent = 10;

    if (argc != 4)
        return 2;
    quoit_config_init(&config);
    config.endpoints = argv[1];
    if ((r = quoit_new(&config, &q)) == 0 &&
        (r = quoit_bucket_id(q, argv[2], &bank.bucket, NULL, NULL)) == 0 &&
        (r = transfer(q, &bank, atoll(argv[3]))) == 0)
        r = quoit_transact(q, add_interest, &percent, NULL, &bank, NULL);
    puts(r == 0 ? "paid" : quoit_error_text(r));
    quoit_free(q);
    return r < 0;
}
