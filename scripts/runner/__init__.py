"""The test runner behind scripts/test, scripts/check and scripts/fuzz. See README.md."""
