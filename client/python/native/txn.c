/* txn: the items of a transaction, and its answer. */
#include "client/python/native/native.h"

void native_txn_deinit(struct native_txn *txn)
{
    for (size_t i = 0; txn->updates && i < txn->n_items; i++)
        native_update_deinit(&txn->updates[i]);
    PyMem_Free(txn->items);
    PyMem_Free(txn->updates);
}

static bool read_item(PyObject *tuple, struct quoit_item *item, struct native_update *u)
{
    PyObject *update;

    item->update = &u->update;
    return PyArg_ParseTuple(tuple, "Iy#y#O", &item->bucket, &item->key, &item->key_len,
                            &item->sort_key, &item->sort_key_len, &update) &&
           native_read_update(update, u);
}

bool native_read_txn(PyObject *tuple, struct native_txn *txn)
{
    PyObject *items;

    if (!PyArg_ParseTuple(tuple, "O!O!|KI", &PyList_Type, &items, &PyList_Type, &txn->answers,
                          &txn->reservation, &txn->lease_ms))
        return false;
    txn->n_items = (size_t)PyList_Size(items);
    txn->items = PyMem_Calloc(txn->n_items, sizeof(*txn->items));
    txn->updates = PyMem_Calloc(txn->n_items, sizeof(*txn->updates));
    if (!txn->items || !txn->updates)
        return PyErr_NoMemory() != NULL;
    for (size_t i = 0; i < txn->n_items; i++) {
        if (!read_item(PyList_GetItem(items, (Py_ssize_t)i), &txn->items[i], &txn->updates[i]))
            return false;
    }
    return true;
}

static PyObject *item_answer(const struct native_handle *h, const struct quoit_item_result *item)
{
    const struct quoit_result r = {.code = item->existed == QUOIT_EXISTED_YES ? 0 : QUOIT_NOT_FOUND,
                                   .value = item->value,
                                   .value_len = item->value_len,
                                   .version = item->version};

    return native_answer(h, &r, item->expires_ms, item->ttl_ms, item->existed);
}

PyObject *native_txn_answer(const struct native_handle *h, const struct quoit_result *r,
                            const struct quoit_txn *told)
{
    PyObject *sentence =
        r->code < 0 && !*told->text ? native_sentence(h, r) : native_text(told->text);
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < told->n_results; i++)
        list = native_append(list, item_answer(h, &told->results[i]));
    return Py_BuildValue("i(NNNs)iiiiO", r->code, sentence, list,
                         told->item == QUOIT_NO_ITEM ? Py_NewRef(Py_None)
                                                     : PyLong_FromSize_t(told->item),
                         told->ticket, 0, 0, 0, 0, Py_None);
}

PyObject *native_txn_call(struct native_handle *h, const struct native_txn *txn,
                          const struct quoit_options *options)
{
    struct quoit_txn told = {.size = sizeof(told), .item = QUOIT_NO_ITEM, .text = ""};
    struct quoit_result result;
    PyObject *answer, *kind, *value, *traceback;

    if (!native_enter(h))
        return NULL;
    quoit_txn_reserved(h->q, txn->items, txn->n_items, txn->reservation, txn->lease_ms, &told,
                       options, &result);
    (void)native_leave(h);
    PyErr_Fetch(&kind, &value, &traceback); /* what has stopped the call, if anything has */
    answer = native_txn_answer(h, &result, &told);
    if (answer && PyList_Append(txn->answers, answer) < 0)
        Py_CLEAR(answer);
    if (kind) {
        Py_CLEAR(answer);
        PyErr_Restore(kind, value, traceback);
    }
    return answer;
}
