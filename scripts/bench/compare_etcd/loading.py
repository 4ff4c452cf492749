"""The data sets, which are the same for every system."""

import pathlib
from dataclasses import dataclass

import generator
from cluster import Cluster

VALUE_BYTES = 256
# Both take 128 operations a transaction by default.
PUTS_A_TRANSACTION = 100


@dataclass(frozen=True)
class DataSet:
    """Numbered keys with random values. A data set extends a smaller one with the same prefix."""

    prefix: str
    keys: int
    size: int
    # Values are letters, which JSON carries without base64.
    text: bool = False

    def flags(self) -> dict[str, object]:
        return {"prefix": self.prefix, "keys": self.keys, "size": self.size, "text": self.text}


def small(keys: int = 100_000) -> DataSet:
    """The keys that requests.lua uses too."""
    return DataSet("key-", keys, VALUE_BYTES, text=True)


def pods(keys: int, prefix: str = "/pods/") -> DataSet:
    return DataSet(prefix, keys, 10 << 10)


def key(number: int) -> str:
    return f"key-{number:08d}"


def is_loaded(cluster: Cluster, data: DataSet) -> bool:
    return cluster.loaded.get(data.prefix, 0) >= data.keys


def load(program: pathlib.Path, cluster: Cluster, data: DataSet) -> float:
    """Writes the missing keys and verifies the count. Returns the number of failed calls."""
    failed = generator.run(program, cluster, "fill", data.flags())["failed"]
    cluster.loaded[data.prefix] = data.keys
    return failed
