"""The figures of a run: one line of JSON for each measure, system and round."""

import json
import statistics


class Results:
    """Kept in a file, so that a run can be continued round by round."""

    def __init__(self, path, fresh):
        self._path = path
        path.parent.mkdir(parents=True, exist_ok=True)
        if fresh and path.exists():
            path.replace(path.with_suffix(".previous"))
        self._lines = []
        if path.exists():
            self._lines = [json.loads(line) for line in path.read_text().splitlines()]

    def add(self, measure, system, figures):
        self._append({"measure": measure, "system": system, "figures": figures})

    def add_error(self, measure: str, system: str, error: str) -> None:
        self._append({"aborted": f"{measure} on {system}", "error": error})

    def aborted(self) -> list[str]:
        return [line["aborted"] for line in self._lines if "aborted" in line]

    def describe(self, facts: dict[str, object]) -> None:
        """Rejects a continuation whose figures could not share a median with the saved ones."""
        saved = self.facts()
        for name in ("security", "threads", "etcd"):
            # A run without etcd has no version of it, and can join any other.
            if name in saved and name in facts and saved[name] != facts[name]:
                raise RuntimeError(
                    f"{self._path} has {saved[name]}, not {facts[name]}: "
                    "omit --continue, or pass another file to --results"
                )
        self._append({"facts": facts})

    def _append(self, line):
        self._lines.append(line)
        with open(self._path, "a", encoding="utf-8") as file:
            file.write(json.dumps(line) + "\n")

    def facts(self) -> dict[str, str]:
        """The machine, versions and options, with every value that a continuation had."""
        found: dict[str, list[str]] = {}
        for line in self._lines:
            for name, value in line.get("facts", {}).items():
                found.setdefault(name, []).append(str(value))
        return {name: " or ".join(dict.fromkeys(values)) for name, values in found.items()}

    def values(self, system: str, measure: str, figure: str) -> list[float]:
        return [
            line["figures"][figure]
            for line in self._lines
            if line.get("measure") == measure
            and line.get("system") == system
            and figure in line["figures"]
        ]

    def median(self, system: str, measure: str, figure: str) -> float | None:
        """None when it was not measured."""
        found = self.values(system, measure, figure)
        return statistics.median(found) if found else None

    def rounds(self, system: str, measure: str) -> int:
        return sum(
            line.get("measure") == measure and line.get("system") == system
            for line in self._lines
        )
