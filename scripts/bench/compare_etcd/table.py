"""The tables for people: aligned text for a terminal, Markdown for the page."""

import collections

from plan import BASELINE, ETCD, QUOIN, SYSTEMS
from results import Results
from rows import AGAINST_ETCD, AGAINST_ITSELF, GO_CLIENT, SATURATED, TABLES, Row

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
    """The line of a row; None when its measure did not run."""
    if not any(results.values(system, *row.ours[1:]) for system in SYSTEMS):
        return None
    sources = (row.base, (BASELINE, *row.ours[1:]), row.ours)
    samples = [results.values(*source) if source else [] for source in sources]
    *others, ours = (row.combine(values) if values else None for values in samples)
    rounds = [str(len(values)) for values in samples if values]
    return (
        row.title,
        *(_figure(value, row.unit) for value in (*others, ours)),
        *(f"{ours / other:.2f}" if row.unit and ours and other else "" for other in others),
        rounds[0] if len(set(rounds)) == 1 else "/".join(rounds),
    )


def _without_empty_columns(head: Line, lines: list[Line]) -> list[Line]:
    filled = [column for column in range(len(head)) if any(line[column] for line in lines)]
    return [tuple(line[column] for column in filled) for line in (head, *lines)]


def _names(rows: tuple[Row, ...]) -> tuple[str, str]:
    return ("base", "variant") if rows is AGAINST_ITSELF else ("etcd", "Quoin")


def tables(results: Results) -> list[list[Line]]:
    """Each with its head first, without lines and columns in which nothing was measured."""
    found = []
    baseline = results.facts().get("baseline", "")
    for title, rows in TABLES:
        if lines := [cells for row in rows if (cells := _cells(row, results))]:
            base, ours = _names(rows)
            head = (title, base, f"Quoin {baseline}", ours, f"÷ {base}", f"÷ {baseline}", "rounds")
            found.append(_without_empty_columns(head, lines))
    return found


def incidents(results: Results) -> str:
    """Failed calls and elections that have no row of their own, and aborted measures."""
    rows = GO_CLIENT + SATURATED + AGAINST_ETCD + AGAINST_ITSELF
    names = {ETCD: "etcd", BASELINE: results.facts().get("baseline"), QUOIN: "Quoin"}
    sentences = []
    for title, figure in (("Failed calls", "failed"), ("Unplanned elections", "elections")):
        counts = [
            f"{total:,.0f} for {names[system]} in `{measure}`"
            for measure in dict.fromkeys(row.ours[1] for row in rows)
            for system in SYSTEMS
            if (total := sum(results.values(system, measure, figure)))
        ]
        sentences.append(f"{title} not shown above: {', '.join(counts) or 'none'}.")
    if aborted := collections.Counter(results.aborted()):
        counts = [f"{count} of {name}" for name, count in aborted.items()]
        sentences.append(f"Aborted rounds, which the figures omit: {', '.join(counts)}.")
    return "\n".join(sentences)


def text(results: Results) -> str:
    return "\n\n".join([*map(_aligned, tables(results)), incidents(results)])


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
