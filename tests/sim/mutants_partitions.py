"""Planted mistakes of buckets with partitions of their own, for mutants.py.

The rules that they break are in parts_check.c, jobs_parts.c and scans_check.c.
"""

PARTITIONS = "sim --partitions"
STRONG = "sim --partitions --strong"
SCANS = "sim --partitions --scans"
JOBS = "jobs --partitions"

# By the command that catches them: (name, folder, text, replacement, first seed to try).
PARTITION_MUTANTS = {
}
