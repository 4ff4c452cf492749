"""The cluster launcher and the network builder of the Python benchmarks, demos and trials.

A script that imports it has scripts/lib on PYTHONPATH.
"""
