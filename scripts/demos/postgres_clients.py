"""Clients of scripts/demos/postgres: one that writes all the time, and observers of primaries."""

import os
import select
import subprocess
import threading
import time

PSQL = ("psql", "-XqAt", "--set=ON_ERROR_STOP=1")


class Session:
    """One connection to a PostgreSQL server."""

    def __init__(self, host: str) -> None:
        where = f"host={host} user=postgres dbname=postgres connect_timeout=2 tcp_user_timeout=2000"
        pipe = subprocess.PIPE
        quiet = subprocess.DEVNULL
        self.psql = subprocess.Popen((*PSQL, where), stdin=pipe, stdout=pipe, stderr=quiet)

    def ask(self, question: str, timeout: float = 2.0) -> str | None:
        """The one line of the answer; none when the server failed or was silent."""
        if not self.psql.stdin or not self.psql.stdout:
            return None
        deadline = time.monotonic() + timeout
        answer = b""
        output = self.psql.stdout.fileno()
        try:
            os.write(self.psql.stdin.fileno(), f"{question};\n".encode())
        except OSError:
            return None
        while not answer.endswith(b"\n"):
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([output], [], [], left)[0]:
                return None
            part = os.read(output, 65536)
            if not part:
                return None
            answer += part
        return answer.decode().strip()

    def end(self) -> None:
        """Closes the connection, whatever it waits for."""
        self.psql.kill()
        self.psql.communicate()


class Client(threading.Thread):
    """Asks one host the same again and again, and connects again when that fails."""

    def __init__(self, host: str, pause: float) -> None:
        super().__init__()
        self.host = host
        self.pause = pause
        self.is_over = False

    def question(self) -> str:
        """What to ask next."""
        raise NotImplementedError

    def hear(self, answer: str, asked: float) -> None:
        """Takes an answer, and when it was asked for."""
        raise NotImplementedError

    def run(self) -> None:
        """Goes on until `is_over`."""
        session = Session(self.host)
        while not self.is_over:
            asked = time.monotonic()
            answer = session.ask(self.question())
            if answer is None:
                session.end()
                time.sleep(0.05)
                session = Session(self.host)
            else:
                self.hear(answer, asked)
                time.sleep(self.pause)
        session.end()


class Writer(Client):
    """Writes one number after the other, each in a transaction of its own."""

    def __init__(self, host: str) -> None:
        super().__init__(host, pause=0.002)
        self.number = 0
        self.acknowledged: list[int] = []
        self.last = time.monotonic()
        self.silence = 0.0

    def question(self) -> str:
        """A number that was never tried before."""
        self.number += 1
        return f"INSERT INTO written VALUES ({self.number}) RETURNING number"

    def hear(self, answer: str, asked: float) -> None:
        """Remembers that the number was committed."""
        now = time.monotonic()
        self.silence = max(self.silence, now - self.last)
        self.last = now
        self.acknowledged.append(int(answer))

    def longest_silence(self) -> float:
        """The longest time without a commit since this was asked last."""
        silence = max(self.silence, time.monotonic() - self.last)
        self.silence = 0.0
        return silence

    def lost(self) -> int:
        """How many acknowledged numbers are not in the table: at the end, by a new connection."""
        session = Session(self.host)
        found = session.ask("SELECT string_agg(number::text, ' ') FROM written", timeout=60)
        session.end()
        if found is None:
            raise SystemExit("the table cannot be read at the end")
        return len(set(self.acknowledged) - set(map(int, found.split())))


class Observer(Client):
    """Asks one server whether it is a primary, and in which timeline.

    A promotion begins a new timeline. So there were two primaries at a time when a server answers
    as the primary of a timeline, to a question asked after a later timeline had answered.
    """

    def __init__(self, host: str) -> None:
        super().__init__(host, pause=0.02)
        self.first_answer: dict[int, float] = {}
        self.last_question: dict[int, float] = {}

    def question(self) -> str:
        """The timeline of a primary; 0 from a replica."""
        return (
            "SELECT CASE WHEN pg_is_in_recovery() THEN '0'"
            " ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END"
        )

    def hear(self, answer: str, asked: float) -> None:
        """Notes the timeline."""
        timeline = int(answer, 16)
        if timeline:
            self.first_answer.setdefault(timeline, time.monotonic())
            self.last_question[timeline] = asked


def double_primaries(observers: list[Observer]) -> list[str]:
    """Each pair of servers that were primaries at one time."""
    found = []
    for old in observers:
        for new in observers:
            for timeline, asked in old.last_question.items():
                for later, answered in new.first_answer.items():
                    is_same = later == timeline and old.host < new.host
                    if is_same or (later > timeline and asked > answered):
                        found.append(f"{old.host} ({timeline}) and {new.host} ({later})")
    return found
