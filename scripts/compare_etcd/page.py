"""docs/reference/comparison/COMPARISON.md and its pictures, from the figures of a run."""

import pathlib

import plots
import table
from plan import ETCD, QUOIN
from results import Results
from rows import AGAINST_ETCD

# Below this many a median is an anecdote.
_ROUNDS = 5

_PAGE = """# Quoin beside etcd

Written by `scripts/compare-etcd`. Figures are medians of the rounds in the last column, on one
machine: {cores} cores ({processor}), {memory}, {system}, kernel {kernel}, data on {disk}. etcd is
{etcd} as released. The ratio is Quoin's figure divided by etcd's, and in the second table the
variant's by the base's. It is the ratio that carries over to other machines.
{provisional}
{tables}

{pictures}{elections}

## Run it yourself

```sh
scripts/compare-etcd                                          # the first table and the pictures
scripts/compare-etcd --rows put-64,get-64 --rounds 3          # a part of it
scripts/compare-etcd --rows sizes,lz4,leases,soak --continue  # the other tables
scripts/compare-etcd --help
```

## How it is measured

- **One machine, one cluster at a time.** Three nodes of one system and the client share the cores;
  the other system is not running. The systems take turns within every round, and in going first. So
  do three nodes and five, and runs with LZ4 and without. Between two clusters the files are
  removed, and the disk must have been idle for half a second.
- **The same start.** Every round begins with new clusters, loaded with the same {keys} keys of 256
  random letters. The count is read back, the page cache is written out, and a second of the same
  load goes by before the clock starts. A load lasts {seconds} s, for the pictures two fifths of
  that.
- **The same client.** `wrk` with one thread sends prepared requests for keys drawn evenly from
  those that exist, to the leader of either system: etcd's JSON gateway (`/v3/kv/put`,
  `/v3/kv/range`, `/v3/kv/txn`), and `/v1` at Quoin's virtual address. Each connection sends its
  next request when it has its answer.
- **gRPC.** `h2load` with one thread, 8 connections and 32 streams each. It repeats one message, so
  etcd serves a single key in these rows, which can only help it.
- **Everything is synced, and reads are linearizable**, on both sides. etcd runs with its defaults,
  but for one limit on its history. Reads from a lease have rows of their own.
- **A run ends with an error** when a request is refused or broken, an answer is too short to hold
  the value, a store's revision did not grow by exactly what was acknowledged, or a node died. Only
  the ten minutes at full load count what breaks and go on.
- **Ten minutes at full load** compact the history every 5 s, up to the last 1,000 revisions.
  Meanwhile a process on each processor does nothing but sleep: when it wakes late, the machine
  itself stood still. Read the pauses beside that.
- **Slower syncs** are made by a library that sleeps after every `fdatasync` and `fsync` of kvnode.
  etcd's figure in these rows is without delay.
- **Restart:** all three nodes end by SIGTERM and start together, their files still in the page
  cache. The clock runs from the start of the processes to the first linearizable read. Every key is
  counted afterwards.
- **Memory** is the resident size that the kernel reports, 20 s after the load. That of etcd
  includes pages of its mapped file; the row below leaves them out.
- **Failover:** the leader is killed with SIGKILL while nothing else is asked. The clock runs to the
  next accepted write, attempted again every 100 ms or sooner. Quoin's followers see that the
  connections of the dead leader close, and hold an election at once. A machine that disappears
  silently costs an election timeout, as it costs etcd.
- **LZ4** is switched off by a library that finds no block worth compressing.

Not measured: a network between the nodes, a disk for each, or more cores than are busy here.
"""


def write(path: pathlib.Path, results: Results) -> None:
    """Writes the page, and its pictures beside it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    pictures = []
    for operation, title in (("put", "JSON put"), ("get", "JSON linearizable get")):
        picture = plots.draw(results, operation, title)
        if picture:
            (path.parent / f"{operation}.svg").write_text(picture)
            pictures.append(f"![{title}: latency against throughput]({operation}.svg)\n\n")
    page = _PAGE.format(
        tables="\n\n".join(table.markdown(lines) for lines in table.tables(results)),
        pictures="".join(pictures),
        elections=_elections(results),
        keys="100,000",
        provisional=_provisional(results),
        **results.facts(),
    )
    path.write_text(page)


def _provisional(results: Results) -> str:
    rows = [row for row in AGAINST_ETCD if results.median(*row.ours) is not None]
    if all(results.rounds(*row.ours[:2]) >= _ROUNDS for row in rows):
        return ""
    return f"Rows with fewer than {_ROUNDS} rounds are provisional.\n"


def _elections(results: Results) -> str:
    counts = {system: round(results.total(system, "elections")) for system in (ETCD, QUOIN)}
    return (
        f"Elections during all these loads, none of them asked for: etcd {counts[ETCD]}, "
        f"Quoin {counts[QUOIN]}."
    )
