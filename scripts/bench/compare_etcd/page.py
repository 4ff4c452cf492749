"""docs/reference/comparison/COMPARISON.md and its pictures, from the figures of a run."""

import pathlib
import statistics

import plots
import table
from plan import QUOIN, STAGES, SYSTEMS
from results import Results

_PAGE = """# Benchmark: Quoin and etcd

Quoin {commit} with {threads}, and etcd {etcd}, both with **{security}**.
Three nodes and the client share one machine: {cores} cores ({processor}), {memory},
{system}, kernel {kernel}, {disk}. Figures are medians over the rounds unless
labelled otherwise.{spread}

{figures}

## Method

`scripts/bench/compare-etcd` generates this page; `--help` lists its rows and options.

- **Rounds.** One cluster runs at a time, and each round starts new ones in a rotated order. Loads
  go to the leader in a closed loop for {seconds} s. Writes are synced and
  reads linearizable. etcd has its defaults, except for a larger quota and token lifetime.
- **Security.** Peers use mutual TLS. Clients use TLS and the login token of a user who is
  restricted to six prefixes.
- **gRPC** uses etcd's Go client 3.4 over four connections, after a warm-up of 0.5 s. Keys are drawn
  from 100,000 with 256 random letters each; "10 KB" is 10,240 random bytes. A read-only
  transaction is one comparison and one get. Compare-and-put includes delivering the last event.
  Lists page at a fixed revision, and only complete lists count.
- **JSON** uses `wrk` with one thread, against etcd's gateway or Quoin's `/v1`. After the bulk load
  of those keys, it starts at once and runs for 6 s. With many connections, timing starts after a
  second for the handshakes, which CPU times include. On a virtual machine, pauses that hit all
  nodes' disk writes at once can set the p99 of one connection.
- **The saturated replica thread** has 1,024 requests in flight from a generator inside the leader,
  which has default settings and no profile-guided optimization.
  The disk, the followers and the permission checks are real, and the thread's time includes its
  peer connections. It shares its core with three busy threads, so that it is the bottleneck. The
  **projection** is its rate per second of CPU time: an upper bound that assumes enough other cores
  and a fast disk.
- **Storms.** Each client opens a gRPC connection with a full handshake (X25519) and reads one key.
  Another process writes with pauses of 5 ms; its latency includes retries. Elections are counted
  as terms.
- **The handover** has one idle watch per connection, half over gRPC and half over `/v1`. They do
  not reconnect. The pause is the longest time in which the VIP accepted no connection.
- **Failover.** Quoin's followers see the killed leader's connections close and elect at once. A
  silent machine failure costs an election timeout, as in etcd.
- **Memory** is RSS, including etcd's mapped file. **Restarts** have a warm page cache, and with
  authentication include a new login for etcd. The peak with 1,000 keys includes the start, logins,
  and a few seconds of gets and puts.
{on_request}\
- **Validation.** Revisions, key counts, value sizes and watch events are checked against the
  acknowledged writes. The Go client's own retries do not count as failed calls.

Not measured: a real network, separate disks or more cores.
"""

# The methods of the rows that a whole run leaves out.
_ON_REQUEST = {
    "kubernetes": """\
- **Kubernetes.** Three clients, logged in as root, send 1,000 guarded writes a second in an open
  loop, half of 10 KB and half of 500 bytes, and each watches 100 prefixes. Meanwhile 50 keys a
  second expire, and ten compactions, three full lists, a snapshot and a follower's refill run.
""",
    "soak": "- **The soak test** compacts to 1,000 revisions every 5 s.\n",
}


def _spread(results: Results) -> str:
    """How far the rates of single rounds are from their median, as a sentence."""
    spreads = [
        max(abs(rate / statistics.median(rates) - 1) for rate in rates)
        for measure in dict.fromkeys(m.name for stage in STAGES for m in stage.measures)
        for system in SYSTEMS
        if len(rates := results.values(system, measure, "rate")) > 1
    ]
    if not spreads:
        return ""
    return (
        f" A rate's most distant round is typically {statistics.median(spreads) * 100:.0f} % from"
        f" its median, and at worst {max(spreads) * 100:.0f} %."
    )


def write(path: pathlib.Path, results: Results) -> None:
    """Writes the page, and its pictures beside it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    current = [*map(table.markdown, table.tables(results)), table.incidents(results)]
    for operation, title in (("put", "JSON put"), ("get", "JSON linearizable get")):
        if picture := plots.draw(results, operation, title):
            path.with_name(f"{operation}.svg").write_text(picture)
            current.append(f"![{title}: latency against throughput]({operation}.svg)")
    # Other benchmarks provide the last sections.
    _, heading, matrix = (path.read_text() if path.exists() else "").partition("\n## Sick nodes\n")
    facts = {"etcd": "(not run)"} | results.facts()
    methods = "".join(text for name, text in _ON_REQUEST.items() if results.rounds(QUOIN, name))
    page = _PAGE.format(
        figures="\n\n".join(current), spread=_spread(results), on_request=methods, **facts
    )
    path.write_text(page + heading + matrix)
