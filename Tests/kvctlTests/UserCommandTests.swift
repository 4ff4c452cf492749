import ChildProcesses
import Glibc
import TestTraits
import Testing

@testable import CommandSupervision
@testable import kvctl

@Suite("User commands after --", .serialized, .realTime)
struct UserCommandTests {
  private func start(
    _ arguments: [String], environment: [String: String?] = [:], input: String? = nil
  ) throws -> RunningCommand {
    try UserCommand(
      arguments: arguments, environment: environment, input: input.map { Array($0.utf8)[...] },
      gracePeriod: .milliseconds(50)
    ).start()
  }

  private func status(of command: RunningCommand) async -> Int32? {
    while !command.isFinished { await command.poll() }
    return command.state.exitStatus?.shellCode
  }

  @Test("their exit status is passed on, as 128 + n for a signal")
  func statuses() async throws {
    #expect(await status(of: try start(["true"])) == 0)
    #expect(await status(of: try start(["sh", "-c", "exit 7"])) == 7)
    #expect(await status(of: try start(["sh", "-c", "kill -9 $$"])) == 137)
  }

  @Test("they receive their environment variables and standard input")
  func environmentAndInput() async throws {
    let long = String(repeating: "x", count: Limits.variableBytes + 1)
    let variables: [String: String?] = ["A": "b c", "LONG": long, "ZERO": "a\0b", "HOME": "new"]
    for script in [
      #"[ "$A" = "b c" ] && [ "$HOME" = new ]"#, #"[ -z "$LONG$ZERO" ]"#,
      "[ $(wc -c) = \(long.utf8.count) ]",
    ] {
      let command = try start(["sh", "-c", script], environment: variables, input: long)
      #expect(await status(of: command) == 0, "\(script)")
    }
  }

  @Test("they receive signals, and have none of our files")
  func clean() async throws {
    let command = try start(["sleep", "60"])
    command.tree.signal(SIGTERM)
    #expect(await status(of: command) == 128 + SIGTERM)
    #expect(await status(of: try start(["sh", "-c", "[ ! -e /proc/self/fd/4 ]"])) == 0)
  }

  @Test("one that outlasts the grace period is killed")
  func gracePeriod() async throws {
    let command = try start(["sleep", "60"])
    command.stop(with: SIGWINCH)
    #expect(await status(of: command) == 128 + SIGKILL)
  }

  @Test("a missing program is an error")
  func missing() {
    #expect(throws: CommandFailure.self) { try start(["no-such-program"]) }
  }

  @Test("QUOIN_KEY is the changed key for a watch's command, and never its TLS key file")
  func keyVariable() {
    func handler(of key: String, in parent: [String: String]) -> [String: String] {
      let changes = Environment { parent[$0] }.forHandler(of: key)
      return parent.mapValues(Optional.some).merging(changes) { $1 }.compactMapValues { $0 }
    }
    func keyFile(_ variables: [String: String]) -> String? {
      variables[Environment { variables[$0] }.keyFileVariable]
    }
    #expect(keyFile(handler(of: "a", in: [:])) == nil)
    var nested = handler(of: "b", in: handler(of: "a", in: ["QUOIN_KEY": "ann.key"]))
    #expect(nested["QUOIN_KEY"] == "b")
    #expect(keyFile(nested) == "ann.key")
    nested["QUOIN_KEY"] = "bob.key"
    #expect(keyFile(nested) == "bob.key")
  }

  @Test(
    "all arguments after -- go to the command, including options", arguments: ["watch", "lock"])
  func arguments(subcommand: String) throws {
    let parsed = try Kvctl.parsed([subcommand, "name", "--", "ls", "--help"])
    let arguments = (parsed as? WatchCommand)?.command ?? (parsed as? LockCommand)?.command
    #expect(arguments == ["ls", "--help"])
  }
}
