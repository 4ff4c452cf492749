import Testing

extension EndToEnd {
  @Suite("Editing, comparing and listing with kvctl")
  struct DailyWorkTests {
    private static let helpers = #"""
      up --nodes 1
      export QUOIN_ENDPOINTS=$host:7381 TMPDIR=$PWD/tmp; unset VISUAL EDITOR; mkdir tmp
      exits() { local code=0; "${@:2}" >out 2>said || code=$?; cat said >&2; test $code = $1; }
      prints() { "${@:2}" >out; printf "$1" | cmp - out || { cat out >&2; return 1; }; }

      """#

    private func expect(_ script: String) async throws {
      try await Cluster.use(starting: false) { try await $0.expectScript(Self.helpers + script) }
    }

    @Test("edit writes what was meant, and keeps the lease")
    func edit() async throws {
      try await expect(
        #"""
        kvctl put a one --ttl 1h; lease=$(kvctl get a -o json | jq .lease)
        EDITOR='stat -c %a "$1" "${1%/*}" >modes; echo two >' kvctl edit a
        prints '600\n700\n' cat modes
        prints two kvctl get a
        test $(kvctl get a -o json | jq .lease) = $lease; kvctl lease get $lease
        VISUAL='echo >>' EDITOR=false prints 'unchanged\n' kvctl edit a
        printf 'one\n' | kvctl put b -
        EDITOR='sed -i.bak s/one/two/' kvctl edit b -o json | jq -e .changed
        prints 'two\n' kvctl get b
        EDITOR=true kvctl edit ../c; exits 3 kvctl get ../c
        EDITOR='printf "new\r\n" >' kvctl edit ../c; prints new kvctl get ../c
        EDITOR=false exits 1 kvctl edit a
        EDITOR=rm exits 1 kvctl edit a
        exits 2 kvctl edit a
        printf '\0' | kvctl put binary -; EDITOR=true fails 'binary value' kvctl edit binary
        prints '' ls tmp
        """#)
    }

    @Test("edit keeps what it did not write, and asks before it breaks JSON")
    func editFailures() async throws {
      try await expect(
        #"""
        kvctl put a one
        EDITOR='kvctl put a other; echo mine >' exits 3 kvctl edit a
        prints other kvctl get a; prints mine cat $(grep -o "$TMPDIR/[^,]*" said)
        EDITOR='kvctl put new other; echo mine >' exits 3 kvctl edit new
        EDITOR='kvctl del new; echo mine >' exits 3 kvctl edit new
        EDITOR=': >' fails 'is empty' kvctl edit a
        kvctl put j '{"a":1}'
        EDITOR='sed -i s/1/1,/' fails 'not valid JSON: line 1.*kept in' kvctl edit j
        answer() {
          printf "$1" | python3 -c 'import os, pty
        exit(os.waitstatus_to_exitcode(pty.spawn(["kvctl", "edit", "j"])))'
        }
        EDITOR='sed -i s/1/1,/' exits 1 answer 'n\n'; prints '{"a":1}' kvctl get j
        EDITOR='sed -i "s/1,/2/;s/1/1,/"' answer '\n'; prints '{"a":2}' kvctl get j
        EDITOR='sed -i s/2/2,/' answer 'y\n'; prints '{"a":2,}' kvctl get j
        EDITOR=': >' kvctl edit j --force; prints '' kvctl get j
        EDITOR='kvctl cluster down --data c; echo late >' exits 4 kvctl edit a --timeout 1s
        prints late cat $(grep -o "$TMPDIR/[^,]*" said)
        """#)
    }

    @Test("empty input is stored only on request")
    func emptyInput() async throws {
      try await expect(
        #"""
        kvctl put a one; touch empty
        false | fails --allow-empty kvctl put a -
        false | fails --allow-empty kvctl cas a - --revision 2
        fails --allow-empty kvctl put a --file <(false)
        fails --allow-empty kvctl put a --file empty
        prints one kvctl get a
        kvctl put a - --allow-empty <empty; prints '' kvctl get a
        kvctl put b --file empty --allow-empty; kvctl put c ''
        """#)
    }

    @Test("diff compares a key or a prefix")
    func diff() async throws {
      try await expect(
        #"""
        kvctl put p/a 1; kvctl put p/ab 1; kvctl put p/same 1; kvctl put p/a 2; kvctl del p/ab
        printf '\377' | kvctl put p/bin -
        kvctl diff p/a >out
        printf '%s\n' '--- p/a (revision 2)' '+++ p/a (revision 5)' '@@ -1,1 +1,1 @@' \
          -1 +2 | cmp - out
        changes() { kvctl diff "$@" -o json | jq -j '"\(.type) \(.key) \(.from.value);"'; }
        prints 'changed p/a 1;deleted p/ab 1;added p/bin null;' changes p/ --from 4
        prints 'changed p/a 1;' changes p/a --from 4
        prints 'changed p/a 1;deleted p/ab 1;' changes p/a --prefix --from 4
        prints 'added p/ab null;' changes p/ --from 2 --to 3
        prints 'added p/a null;' changes p/a --to 4
        prints '' kvctl diff p/ --from 7
        kvctl diff p/bin | grep 'binary values differ'
        kvctl diff p/ --from 4 --to now
        exits 3 kvctl diff p --from 4; grep -e --prefix said
        exits 3 kvctl diff p/ab; exits 2 kvctl diff p/; exits 2 kvctl diff p/a --from 0
        exits 1 kvctl diff p/a --from 99; exits 1 kvctl diff p/a --from 3d
        """#)
    }

    @Test("ls matches a pattern, and shows a restricted user what is readable")
    func list() async throws {
      try await expect(
        #"""
        for key in a/1/x a/2/x a/2/y b/ö/x c cc d/1; do kvctl put $key v; done
        prints 'a/1/x\na/2/x\nb/ö/x\n' kvctl ls --match '*/x'
        prints 'b/ö/x\n' kvctl ls --match '[b-c]/?/x'
        prints 'a/2/x\tv\n' kvctl ls a/ --match '*x' --reverse --limit 1 --values
        prints '2\n' kvctl ls --match 'a/2*' --count
        prints '' kvctl ls --limit 0
        kvctl ls 'a/*' 2>&1 | grep -e --match
        echo secret >password
        kvctl role add r; kvctl role add s; kvctl role permit r read a/ --prefix
        kvctl role permit s readwrite a/2/ --prefix; kvctl role permit s read c
        kvctl role permit r write d/ --prefix
        kvctl user add ann --role r --role s --password-file password
        kvctl auth enable --password-file password
        export QUOIN_USER=ann QUOIN_PASSWORD_FILE=password
        prints 'a/1/x\na/2/x\na/2/y\nc\n' kvctl ls
        prints 'c\na/2/y\n' kvctl ls --reverse --limit 2
        prints '4\n' kvctl ls --count
        prints 'a/1/x\n' kvctl ls --revision 2
        exits 0 kvctl ls; grep 'only the keys' said
        exits 0 kvctl ls a/; test ! -s said
        fails permission_denied kvctl ls d/
        kvctl diff '' --prefix --from 5 | grep '^+++ c '
        kvctl lock a/2/job -- kvctl locks | grep holder
        """#)
    }

    @Test("locks lists holders and waiters of every kind")
    func locks() async throws {
      try await expect(
        #"""
        exits 2 kvctl lock ls; grep 'kvctl locks' said
        kvctl locks -o json | jq -e '.locks == []'
        shows() { kvctl locks -o json | jq -e "[.locks[] | select(.name == \"$1\")][0] | $2"; }
        kvctl lock job & first=$!; within shows job .holders[0]
        kvctl lock job & kvctl lock job/nested & kvctl elect boss 10.0.0.7 &
        for _ in 1 2 3; do kvctl lock pool --slots 2 & done
        owner="$(id -un)@$(uname -n) pid"
        within shows job ".holders[0].value == \"$owner $first\" and (.waiting | length) == 1"
        within shows job/nested '.waiting == []'
        within shows boss '.holders[0].value == "10.0.0.7"'
        within shows pool "[.holders[].value | startswith(\"$owner\")] == [true, true]"
        within shows pool '.slots == 2 and (.waiting | length) == 1'
        lease=$(kvctl lease grant 1h)
        curl -fsS $host:7381/v3/lock/lock -d "{\"name\":\"ZXRjZA==\",\"lease\":$lease}"
        shows etcd ".holders[0].lease == $lease"
        kvctl put /locks/python id --lease $lease; kvctl put workers/7 up --lease $lease
        prints '/locks/python boss etcd job job/nested pool ' \
          jq -j '[.locks[].name] | sort | .[] + " "' <(kvctl locks ls -o json)
        kvctl locks bo | grep '^boss  *holder .* 10.0.0.7$'
        kvctl put stuck/state 1; kvctl lock stuck &
        within shows stuck '.holders[0].key == "stuck/state"'
        kill $(jobs -p); wait || true
        """#)
    }

    @Test("with -o json, standard output is one JSON object")
    func json() async throws {
      try await expect(
        #"""
        echo secret >password; echo '{}' >txn; kvctl put a 1
        lease=$(kvctl lease grant 1h)
        for command in 'role add r' 'role permit r read a' 'role forbid r a' \
          'user add ann --no-password' 'user grant ann r' 'user revoke ann r' \
          'user passwd ann --password-file password' 'user rm ann' 'role rm r' \
          'quota set a --keys 5' 'quota rm a' 'node drain 1' 'node undrain 1' export 'txn txn' \
          "lease revoke $lease" 'cluster wait' debug 'completion bash' 'address enable' \
          'site switch 1 --force' 'context unset' 'auth enable --password-file password' \
          'auth disable' logout; do
          kvctl $command -o json >out; jq -se 'length == 1 and (.[0] | type) == "object"' out
        done
        for command in top 'lock a' 'elect b me'; do
          rm out; kvctl $command -o json >out & within test -s out; kill $!; wait $!; jq -e . out
        done
        kvctl cluster down --data c -o json | jq -e '.stopped == 1'
        """#)
    }
  }
}
