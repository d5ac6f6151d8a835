"""Starts the servers that the compatibility tests and the benchmarks use."""
