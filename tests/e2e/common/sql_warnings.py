"""sql_warnings: tells the warnings about types from the others."""

# In the others: a field that no record has, or a constant, is NULL.
OF_NULLS = "none of the records read has", "NULL in every row", "was compared with NULL"


def of_types(remarks):
    return [text for text in remarks if not any(words in text for words in OF_NULLS)]
