"""The tables for people: aligned text for a terminal, Markdown for the page."""

from plan import ETCD, QUOIN
from results import Results
from rows import AGAINST_ETCD, AGAINST_ITSELF, GO_CLIENT, KUBERNETES, SOAK, Row

Line = tuple[str, ...]

_SCALE = {"MiB": 1 << 20}


def number(value: float) -> str:
    """Three figures that count."""
    if value >= 100_000:
        return f"{value / 1000:,.0f}k"
    if value >= 100:
        return f"{value:,.0f}"
    return f"{value:.3g}"


def _figure(value: float | None, unit: str) -> str:
    return "" if value is None else f"{number(value / _SCALE.get(unit, 1))} {unit}".rstrip()


def _cells(row: Row, results: Results) -> Line | None:
    """The line of a row; None when nothing of it was measured."""
    combine = results.sum if row.summed else results.median
    base = combine(*row.base) if row.base else None
    ours = combine(*row.ours)
    if base is None and ours is None:
        return None
    rounds = {results.rounds(*side[:2]) for side in (row.base, row.ours) if side}
    ratio = ours / base if ours is not None and base else None
    return (
        row.title,
        _figure(base, row.unit),
        _figure(ours, row.unit),
        "" if ratio is None else f"{ratio:.2f}",
        _target(row, ours, ratio),
        _failures(row, results, "failed"),
        _failures(row, results, "elections"),
        "/".join(str(count) for count in sorted(rounds - {0})),
    )


def _target(row: Row, ours: float | None, ratio: float | None) -> str:
    target = row.target
    if target is None:
        return ""
    value = ratio if target.of_ratio else ours
    bound = f"{target.bound:g}" if target.of_ratio else _figure(target.bound, row.unit)
    missed = value is not None and (
        value > target.bound if target.at_most else value < target.bound
    )
    sign = "" if target.bound == 0 else "≤ " if target.at_most else "≥ "
    return f"{sign}{bound}{' (missed)' if missed else ''}"


def _failures(row: Row, results: Results, figure: str) -> str:
    """etcd's count, then Quoin's."""
    if not row.with_failures:
        return ""
    counts = (results.sum(system, row.ours[1], figure) for system in (ETCD, QUOIN))
    return " / ".join("-" if count is None else number(count) for count in counts)


def tables(results: Results) -> list[list[Line]]:
    """Each with its heads first, without lines and columns in which nothing was measured."""
    found = []
    etcd = f"etcd {results.facts().get('etcd', '')}".rstrip()
    for head, rows in (
        (("gRPC, etcd's Go client", etcd, "Quoin"), GO_CLIENT),
        ((_kubernetes_head(results), etcd, "Quoin"), KUBERNETES),
        (("", etcd, "Quoin"), AGAINST_ETCD),
        (("", "base", "variant"), AGAINST_ITSELF),
        ((_soak_head(results), etcd, "Quoin"), SOAK),
    ):
        lines = [cells for row in rows if (cells := _cells(row, results))]
        if lines:
            table = [(*head, "ratio", "target", "failed calls", "elections", "rounds"), *lines]
            columns = range(len(table[0]))
            filled = [column for column in columns if any(line[column] for line in lines)]
            found.append([tuple(line[column] for column in filled) for line in table])
    return found


def _kubernetes_head(results: Results) -> str:
    objects, seconds = (
        results.median(QUOIN, "kubernetes", figure) or results.median(ETCD, "kubernetes", figure)
        for figure in ("objects", "seconds")
    )
    return f"Kubernetes with TLS: {objects or 0:,.0f} × 10 KB for {number(seconds or 0)} s"


def _soak_head(results: Results) -> str:
    seconds = results.median(QUOIN, "soak", "seconds") or results.median(ETCD, "soak", "seconds")
    return f"puts by 256 connections for {number(seconds or 0)} s"


def text(results: Results) -> str:
    return "\n\n".join(_aligned(lines) for lines in tables(results))


def _aligned(lines: list[Line]) -> str:
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    return "\n".join(
        "  ".join(
            cell.rjust(width) if column else cell.ljust(width)
            for column, (cell, width) in enumerate(zip(line, widths, strict=True))
        ).rstrip()
        for line in lines
    )


def markdown(lines: list[Line]) -> str:
    rows = ["| " + " | ".join(cells) + " |" for cells in lines]
    return "\n".join([rows[0], "|---" + "|--:" * (len(lines[0]) - 1) + "|", *rows[1:]])
