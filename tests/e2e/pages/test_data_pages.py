#!/usr/bin/python3
"""The examples of the guides to buckets, data modelling and strong buckets print what they say.

    test_data_pages.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from reader import main, no_example_was_left_out

BUCKETS = "docs/develop/keys-and-buckets.md"
MODELLING = "docs/develop/data-modelling.md"
STRONG = "docs/develop/strong-buckets.md"


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()


def buckets_are_made_used_and_dropped(reader):
    reader.follow(BUCKETS, "Buckets", "Values that expire", "Drop a bucket")


def records_are_scanned_listed_and_deleted_in_ranges(reader):
    reader.follow(MODELLING, "Scan one key", "List and count keys", "Keys in order",
                  "Delete a range")


def the_models_of_data_answer_their_questions(reader):
    reader.follow(MODELLING, "Time series", "Chat", "Invoices of a customer", "Sort keys that sort")


def strong_buckets_compare_count_and_lock(reader):
    reader.follow(STRONG, "Conditions", "Read, change, write", "Counters", "A new time to live",
                  "Sessions", "Locks")


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, buckets_are_made_used_and_dropped,
          records_are_scanned_listed_and_deleted_in_ranges,
          the_models_of_data_answer_their_questions, strong_buckets_compare_count_and_lock,
          no_example_was_left_out])
