"""Tests of docs/examples/python/quoin. scripts/trials/python-client runs them."""

import functools
import itertools
import json
import logging
import os
import pickle
import re
import subprocess
import sys
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any
from unittest import mock

import quoin
from fixtures import PASSWORD, PATIENCE, ClusterTest, in_background

_DOCS = Path(__file__).parents[2] / "docs"

logging.getLogger("quoin").setLevel(logging.ERROR)


def take(watch: quoin.Watch, count: int) -> list[quoin.Event]:
    return in_background(lambda: list(itertools.islice(watch, count))).result(PATIENCE)


class ArgumentTests(unittest.TestCase):
    def test_ambiguous_or_unsafe_settings_are_rejected(self) -> None:
        cases: list[tuple[Any, dict[str, Any], str]] = [
            ("", {}, "not of the form"),
            ([], {}, "endpoints is empty"),
            ("https://localhost:port", {}, "not of the form"),
            ("https://localhost/v1", {}, "not of the form"),
            ("https://ann:secret@localhost", {}, "'https://…@localhost'"),
            ("localhost", {"user": "ann"}, "password"),
            ("localhost", {"password": "x"}, "user"),
            ("localhost", {"token": ""}, "empty"),
            ("localhost", {"timeout": 600}, "at most 300"),
            ("node.invalid", {"token": "x"}, "without TLS"),
        ]
        for endpoints, options, message in cases:
            with self.subTest(message), self.assertRaisesRegex(ValueError, message):
                quoin.Client(endpoints, **options)

    def test_an_empty_or_missing_variable_is_named(self) -> None:
        for variables, name in (
            ({}, "QUOIN_ENDPOINTS"),
            ({"QUOIN_ENDPOINTS": "localhost", "QUOIN_CACERT": ""}, "QUOIN_CACERT"),
            ({"QUOIN_ENDPOINTS": "localhost", "QUOIN_USER": "ann"}, "QUOIN_PASSWORD_FILE"),
        ):
            environment = mock.patch.dict(os.environ, variables, clear=True)
            with environment, self.assertRaisesRegex(ValueError, name):
                quoin.Client.from_environment()

    def test_errors_can_pass_between_processes(self) -> None:
        error = quoin.OutcomeUnknown("timeout", "message", "unknown")
        error.idempotency_key = "key"
        copy = pickle.loads(pickle.dumps(error))
        self.assertEqual((type(copy), vars(copy)), (type(error), vars(error)))

    def test_the_guide_and_the_api_reference_agree_with_the_exceptions(self) -> None:
        guide = (_DOCS / "guides/PYTHON.md").read_text()
        reference = (_DOCS / "reference/API.md").read_text()
        for code, kind in quoin.Error._classes.items():
            self.assertRegex(guide, rf"\| `{kind.__name__}` \|.*`{code}`")
            if code not in ("unreachable", "tls_failed"):
                self.assertTrue(f"`{code}`" in reference, code)


class ScriptedTests(unittest.TestCase):
    """Responses that a local cluster gives only under a long load, or behind a proxy."""

    _WRITTEN = 200, '{"revision":7}'
    _BAD_GATEWAY = 502, "<html>Bad Gateway</html>"

    @staticmethod
    def error(status: int, code: str, retryable: bool, **fields: str) -> tuple[int, str]:
        error = {"code": code, "message": "", "outcome": "not_applied", "retryable": retryable}
        return status, json.dumps({"error": error | fields})

    def put(self, *responses: tuple[int, str]) -> int:
        """Leaves each attempt's idempotency key in `keys`."""
        keys: list[str | None] = []
        self.keys = keys

        class Handler(BaseHTTPRequestHandler):
            def do_PUT(self) -> None:
                status, body = responses[len(keys)]
                keys.append(self.headers["Idempotency-Key"])
                self.send_response_only(status)
                self.end_headers()
                self.wfile.write(body.encode())

        with HTTPServer(("127.0.0.1", 0), Handler) as server:
            in_background(server.serve_forever)
            try:
                return quoin.Client(f"127.0.0.1:{server.server_port}").put("key", "")
            finally:
                server.shutdown()

    def test_a_redirect_and_a_proxys_error_are_retried_with_the_same_key(self) -> None:
        self.assertEqual(self.put((307, ""), self._BAD_GATEWAY, self._WRITTEN), 7)
        self.assertEqual(len(set(self.keys)), 1)

    def test_a_rejected_retry_leaves_the_first_attempt_unknown(self) -> None:
        denied = self.error(403, "permission_denied", retryable=False)
        self.assertRaises(quoin.OutcomeUnknown, self.put, self._BAD_GATEWAY, denied)

    def test_a_key_without_room_is_dropped_only_if_that_is_safe(self) -> None:
        full = self.error(429, "overloaded", retryable=True, cause="idempotency_key")
        self.assertRaises(quoin.OutcomeUnknown, self.put, full, self._BAD_GATEWAY)
        self.assertEqual(self.keys[1:], [None])
        self.put(self._BAD_GATEWAY, full, self._WRITTEN)
        self.assertEqual(len(set(self.keys)), 1)


class QuickTests(ClusterTest):
    def test_the_guides_service_fits_in_25_lines_and_runs(self) -> None:
        source = (_DOCS / "examples/python/service.py").read_text()
        self.assertTrue(f"```python\n{source}```" in (_DOCS / "guides/PYTHON.md").read_text())
        self.assertLessEqual(len(source.splitlines()), 25)
        # As Notepad saves it.
        (file := self.cluster.directory / "notepad").write_text(f"{PASSWORD}\r\n", "utf-16")
        environment = os.environ | {
            "QUOIN_ENDPOINTS": ", ".join(url.removeprefix("https://") for url in self.urls()),
            "QUOIN_CACERT": str(self.cluster.ca_file),
            "QUOIN_USER": "app",
            "QUOIN_PASSWORD_FILE": str(file),
        }
        output = subprocess.check_output([sys.executable, "-c", source], env=environment, text=True)
        self.assertEqual(output, "reported 2 visits\n")

    def test_any_key_and_value_survive(self) -> None:
        for name in "a b+c&d=e?f#g%2F", "../x//y/", "add", "x/add", "Zürich", "\udcff\0":
            for value in b"", b"\xff\0", "Zürich".encode():
                revision = self.client.put(self.prefix + name, value)
                item = self.client.get(self.prefix + name)
                assert item
                found = item.key, item.value, item.mod_revision
                self.assertEqual(found, (self.prefix + name, value, revision))
            self.assertEqual(self.client.get_prefix(self.prefix + name), [item])
            self.assertTrue(self.client.delete(self.prefix + name))
        self.assertFalse(self.client.delete(self.key))
        self.assertIsNone(self.client.get(self.key))

    def test_a_prefix_is_read_across_pages(self) -> None:
        for number in range(6):
            revision = self.client.put(f"{self.prefix}{number}", "x" * (1 << 20))
        self.assertTrue(self.client.request("GET", "/v1/kv", query={"prefix": self.prefix})["more"])
        items = self.client.get_prefix(self.prefix)
        self.assertEqual((len(items), items.revision), (6, revision))
        self.assertEqual(self.client.delete_prefix(self.prefix), 6)

    def test_conditions_and_transactions(self) -> None:
        revision = self.client.put(self.key, "one", if_revision=0)
        with self.assertRaises(quoin.CompareFailed) as caught:
            self.client.put(self.key, "two", if_revision=0)
        self.assertEqual(caught.exception.current, self.client.get(self.key))
        result = self.client.txn(
            compare=[{"key": self.key, "mod_revision": revision}],
            success=[{"put": {"key": self.key, "value": "two"}}],
        )
        self.assertTrue(result["succeeded"])
        self.assertEqual(self.client.get(self.key, revision=revision), caught.exception.current)
        self.assertRaises(quoin.CompareFailed, self.client.delete, self.key, if_revision=revision)

    def test_errors_are_raised_by_code(self) -> None:
        client = self.client
        client.put(self.key, "text")
        self.assertRaises(quoin.PermissionDenied, client.get, "other/key")
        self.assertRaises(quoin.PermissionDenied, client.watch, "other/")
        self.assertRaises(quoin.PermissionDenied, client.lock, "other/lock")
        self.assertRaises(quoin.NotANumber, client.add, self.key)
        self.assertRaises(quoin.LeaseNotFound, client.put, self.key, "", lease=1)
        self.assertRaises(quoin.TooLarge, client.put, self.key, bytes(30 << 20))
        self.assertRaises(quoin.BadRequest, client.delete_prefix, "")
        self.assertRaises(quoin.BadRequest, client.sessions("").create)
        self.assertRaises(quoin.NotFound, client.request, "GET", "/v1/nothing")
        self.assertRaises(TypeError, client.put, self.key, 5)
        self.assertRaises(TypeError, client.delete_prefix, None)
        self.assertRaises(quoin.Unauthenticated, self.connect(password="wrong").get, self.key)

    def test_a_client_logs_in_again_and_its_watch_resumes(self) -> None:
        with_token = self.connect(user=None, password=None, token=self.token())
        with self.client.watch(self.prefix) as watch:
            with_token.put(self.key, "before")
            self.as_root("POST", "/v1/auth/revoke-tokens")
            self.client.put(self.key, "after")
            self.assertEqual([event.text for event in take(watch, 2)], ["before", "after"])
        self.assertRaises(quoin.Unauthenticated, with_token.put, self.key, "")

    def test_a_password_file_is_read_again(self) -> None:
        self.add_user("rotated")
        (file := self.cluster.directory / "rotated").write_text(PASSWORD, "utf-8-sig")
        client = self.connect(user="rotated", password=None, password_file=file)
        client.put(self.key, "")
        self.as_root("POST", "/v1/users/rotated/password", {"password": "new"})
        self.assertRaises(quoin.Unauthenticated, client.put, self.key, "")
        file.write_text("new\n")
        client.put(self.key, "")

    def test_certificates_are_checked_and_reloaded(self) -> None:
        file = self.issue_certificate("client", days=-1)
        client = self.connect(user=None, password=None, cert=file)
        self.assertRaises(quoin.TLSError, client.put, self.key, "")
        self.issue_certificate("client")
        client.put(self.key, "")
        self.assertRaises(quoin.PermissionDenied, client.get, "other/key")
        other_ca = self.issue_certificate("other", own_ca=True)
        self.assertRaises(quoin.TLSError, self.connect(cacert=other_ca).get, self.key)

    def test_a_write_whose_response_is_lost_is_applied_once(self) -> None:
        client, relay = self.connect_through_relay(*self.urls())
        relay.close_after = 0
        self.assertEqual(client.add(self.key), 1)
        self.assertFalse(relay.is_open)
        self.assertEqual(client.add(self.key), 2)

    def test_an_unknown_outcome_is_reported_and_can_be_resolved(self) -> None:
        client, relay = self.connect_through_relay(timeout=2)
        relay.close_after = 0
        with self.assertRaises(quoin.OutcomeUnknown) as caught:
            client.add(self.key)
        # This one never reaches a node.
        self.assertRaises(quoin.Unavailable, client.add, self.key)
        relay.reopen()
        self.assertEqual(client.add(self.key, idempotency_key=caught.exception.idempotency_key), 1)

    def test_a_write_without_an_idempotency_key_is_not_resent(self) -> None:
        client, relay = self.connect_through_relay(*self.urls())
        relay.close_after = 0
        self.assertRaises(quoin.OutcomeUnknown, client.request, "POST", f"/v1/kv/{self.key}/add")
        self.assertEqual(client.add(self.key), 2)

    def test_a_forked_process_uses_its_own_connections(self) -> None:
        client = self.client
        client.get(self.key)
        if (child := os.fork()) == 0:
            try:
                client.add(self.key)
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        # Had the child used the parent's connection, its TLS state would be out of step.
        self.assertEqual(client.request("POST", f"/v1/kv/{self.key}/add")["value"], 2)

    def test_a_watch_returns_existing_keys_and_then_changes(self) -> None:
        self.client.put(self.key, "old")
        for prefix, key in (self.prefix, None), (None, self.key):
            with self.client.watch(prefix, key=key, existing=True) as watch:
                self.assertEqual(watch.revision, 0)
                self.client.delete(self.key)
                revision = self.client.put(self.key, "old")
                events = [(event.text, event.deleted) for event in take(watch, 3)]
                self.assertEqual(events, [("old", False), ("", True), ("old", False)])
                self.assertEqual(watch.revision, revision)

    def test_a_watch_that_breaks_within_a_revision_repeats_nothing(self) -> None:
        client, relay = self.connect_through_relay(*self.urls())
        # Their deletion is one revision of 8 MB, which a node sends in lines of 4 MiB.
        keys = [f"{self.prefix}{number:04000}" for number in range(2000)]
        for first in range(0, len(keys), 100):
            puts = [{"put": {"key": key, "value": ""}} for key in keys[first : first + 100]]
            self.client.txn(success=puts)
        with client.watch(self.prefix, from_revision=self.client.put("app/other", "")) as watch:
            relay.close_after = 6 << 20
            self.client.delete_prefix(self.prefix)
            self.client.put(self.key, "last")
            events = itertools.takewhile(lambda event: event.deleted, watch)
            deleted = in_background(lambda: [event.key for event in events]).result(PATIENCE)
            self.assertTrue(deleted == keys, f"{len(deleted)} events")
        self.assertFalse(relay.is_open)

    def test_a_watch_reports_a_gap(self) -> None:
        first = self.client.put(self.key, "one")
        self.as_root("POST", "/v1/compact", {"revision": self.client.put(self.key, "two")})
        client = self.connect(self.urls(self.cluster.leader_node()))
        self.assertRaises(quoin.Compacted, client.watch, self.prefix, from_revision=first)

    def test_another_thread_can_close_a_watch(self) -> None:
        client, relay = self.connect_through_relay(timeout=300)
        for is_reachable in True, False:
            watch = client.watch(self.prefix)
            relay.is_open = is_reachable
            events = in_background(functools.partial(list[quoin.Event], watch))
            self.outlast(0.2)
            watch.close()
            self.assertEqual(events.result(PATIENCE), [])

    def test_leases_and_locks_outlast_their_ttl(self) -> None:
        with self.client.lease(ttl=3) as lease, self.client.lock(self.key, ttl=3) as lock:
            self.client.put(f"{self.prefix}leased", "", lease=lease)
            self.client.put(f"{self.prefix}expiring", "", ttl=1)
            waiter = in_background(lambda: self.client.lock(self.key, ttl=3))
            self.outlast(4.5)
            self.assertRaises(quoin.Locked, self.client.lock, self.key, wait=0.1)
            self.assertTrue(self.client.delete(f"{self.prefix}leased", lock=lock))
            self.client.put(f"{self.prefix}leased", "", lease=lease)
        with waiter.result(PATIENCE) as successor:
            successor.check()
            self.assertGreater(successor.token, lock.token)
            self.assertRaises(quoin.LockLost, self.client.put, self.key, "", lock=lock)
        self.assertFalse(lock.held or lock.lost.is_set())
        self.assertEqual(self.client.get_prefix(self.prefix), [])

    def test_a_semaphore_has_its_slots(self) -> None:
        with self.client.lock(self.key, slots=2), self.client.lock(self.key, slots=2):
            self.assertRaises(quoin.Locked, self.client.lock, self.key, slots=2, wait=0)
            self.assertRaisesRegex(quoin.Locked, "slots", self.client.lock, self.key, slots=3)

    def test_a_holder_learns_that_its_lock_was_deleted(self) -> None:
        with self.assertRaises(quoin.LockLost), self.client.lock(self.key, ttl=3) as lock:
            self.client.delete_prefix(f"{self.key}/")
            self.assertTrue(lock.lost.wait(PATIENCE))
        # Before any renewal, the release finds it out.
        with self.assertRaises(quoin.LockLost), self.client.lock(self.key, ttl=600) as lock:
            self.client.put(self.key, "", lease=lock)
            self.client.delete_prefix(f"{self.key}/")
        self.assertIsNone(self.client.get(self.key))
        with self.assertRaises(KeyError), self.client.lock(self.key):
            self.client.delete_prefix(f"{self.key}/")
            raise KeyError

    def test_a_holder_that_is_cut_off_knows_before_its_successor_starts(self) -> None:
        client, relay = self.connect_through_relay()
        lock = client.lock(self.key, ttl=3)
        relay.is_open = False
        with self.client.lock(self.key):
            self.assertTrue(lock.lost.is_set())
        self.assertRaises(quoin.LockLost, lock.check)

    def test_a_lock_whose_grant_is_lost_is_recovered(self) -> None:
        client, relay = self.connect_through_relay(*self.urls())
        relay.close_after = 0
        with client.lock(self.key, ttl=600, wait=0):
            self.assertFalse(relay.is_open)

    def test_sessions_are_shared_and_lose_no_update(self) -> None:
        sessions, other = self.client.sessions(self.prefix), self.connect().sessions(self.prefix)
        session = sessions.create("0", user="änn")
        self.assertEqual(other.get(session.id), session)
        self.assertNotIn(session.id, repr(session))

        def count() -> None:
            for _ in range(5):
                other.update(session.id, lambda old: str(int(old.text) + 1))

        for counter in [in_background(count) for _ in range(4)]:
            counter.result(PATIENCE)
        with self.assertRaises(quoin.CompareFailed) as caught:
            sessions.put(session.id, "", if_revision=session.revision)
        self.assertEqual(caught.exception.current and caught.exception.current.text, "20")
        for cookie in None, "", "..", "a/b?c", "0" * 32, "x" * 10_000:
            self.assertIsNone(sessions.get(cookie))
            sessions.end(cookie)
        second, third = sessions.create(b"\xff", user="änn"), sessions.create(user="bob")
        sessions.end_all("änn")
        self.assertEqual([other.get(s.id) for s in (session, second, third)], [None, None, third])
        sessions.end(third.id)
        self.assertRaises(quoin.NotFound, other.put, third.id, "")

    def test_a_move_and_a_kill(self) -> None:
        run_through_failovers(self, rounds=1)


def run_through_failovers(test: ClusterTest, rounds: int) -> None:
    """A lock stays held, each increment is applied once, and a watch sees each of them once."""
    client = test.connect(test.urls(test.cluster.leader_node()), timeout=PATIENCE)
    sessions, name = client.sessions(test.prefix), f"{test.prefix}lock"
    session, is_done = sessions.create("0"), threading.Event()
    sums: list[int] = []
    seen: list[int] = []

    def write() -> None:
        while not is_done.is_set():
            sums.append(client.add(test.key, lock=lock))
            sessions.update(session.id, lambda old: str(int(old.text) + 1))

    def read() -> None:
        for event in watch:
            seen.append(int(event.text))

    test.addCleanup(is_done.set)
    with client.watch(key=test.key) as watch, client.lock(name) as lock:
        waiter = in_background(lambda: client.lock(name))
        reader, writers = in_background(read), [in_background(write) for _ in range(3)]
        for _ in range(rounds):
            test.wait_for_progress(seen.__len__, 20)
            test.move_leader()
            test.wait_for_progress(seen.__len__, 20)
            # First the node that the client uses, then the leader.
            port = client._transport._current.port
            with test.killed(next(node for node in test.cluster.nodes if node.port == port)):
                test.wait_for_progress(seen.__len__, 20)
            with test.killed(test.cluster.leader_node()):
                test.wait_for_progress(seen.__len__, 20)
        is_done.set()
        for writer in writers:
            writer.result(PATIENCE)
        test.cluster.wait_until("the last event", lambda: len(seen) >= len(sums))
        test.assertFalse(waiter.done())
    reader.result(PATIENCE)
    waiter.result(PATIENCE).release()
    expected = list(range(1, len(sums) + 1))
    test.assertEqual((sorted(sums), seen), (expected, expected))
    final = sessions.get(session.id)
    test.assertEqual(final and final.text, str(len(sums)))


class SlowTests(ClusterTest):
    def test_many_moves_and_kills(self) -> None:
        run_through_failovers(self, rounds=10)

    def test_a_frozen_node_is_left(self) -> None:
        node = self.cluster.leader_node()
        others = self.connect(self.urls(node)[1:])
        writer, watcher, holder, waiter = (self.connect(self.urls(node)) for _ in range(4))
        writer.get(self.key)
        name, free = f"{self.prefix}held", f"{self.prefix}freed"
        with watcher.watch(key=self.key) as watch, holder.lock(name) as lock:
            first = others.lock(free)
            second = in_background(lambda: waiter.lock(free, ttl=20))
            self.wait_for_waiters(free, 1)
            with self.frozen(node):
                self.assertEqual(writer.add(self.key), 1)
                first.release()
                second.result(PATIENCE).release()
                self.assertEqual(take(watch, 1)[0].text, "1")
                self.outlast(lock.ttl)
                lock.check()
        self.assertEqual(writer.add(self.key), 2)

    def test_waiters_keep_their_order_beyond_the_timeout_and_through_a_restart(self) -> None:
        node = self.cluster.leader_node()
        order: list[int] = []

        def wait(number: int, endpoints: list[str]) -> None:
            with self.connect(endpoints, timeout=8).lock(self.key):
                order.append(number)

        with self.client.lock(self.key):
            first = in_background(lambda: wait(1, self.urls(node)))
            self.wait_for_waiters(self.key, 1)
            second = in_background(lambda: wait(2, self.urls(node)[1:]))
            self.wait_for_waiters(self.key, 2)
            self.outlast(10)
            node.stop()
            self.cluster.start_nodes(node)
        first.result(PATIENCE)
        second.result(PATIENCE)
        self.assertEqual(order, [1, 2])

    def test_a_watch_waits_out_the_loss_of_the_quorum_and_a_lock_does_not(self) -> None:
        client = self.connect(timeout=4)
        with client.watch(key=self.key) as watch:
            events = in_background(lambda: next(watch))
            lock = client.lock(f"{self.prefix}lock", ttl=3)
            waiter = in_background(lambda: client.lock(lock.name, ttl=3))
            self.wait_for_waiters(lock.name, 1)
            with self.killed(*self.cluster.nodes[1:]):
                self.assertTrue(lock.lost.wait(PATIENCE))
                self.assertRaises(quoin.Unavailable, client.get, self.key)
                failure = waiter.exception(PATIENCE)
                self.assertIsInstance(failure, quoin.Unavailable | quoin.OutcomeUnknown)
                self.outlast(10)
            self.client.put(self.key, "back")
            self.assertEqual(events.result(PATIENCE).text, "back")

    def test_a_watch_ends_when_its_permission_is_revoked(self) -> None:
        self.add_user("demoted")
        with self.connect(user="demoted").watch(self.prefix) as watch:
            self.as_root("POST", "/v1/users/demoted/revoke", {"role": "app"})
            self.client.put(self.key, "")
            self.assertRaises(quoin.PermissionDenied, take, watch, 1)

    def test_a_full_quota_is_reported(self) -> None:
        self.as_root("PUT", f"/v1/quotas?prefix={self.prefix}&keys=1")
        self.client.put(self.key, "")
        with self.assertRaisesRegex(quoin.NoSpace, re.escape(self.prefix)):
            self.client.put(f"{self.prefix}second", "")
