import ChildProcesses
import Foundation
import TestTraits
import Testing

@Suite("Background processes", .serialized, .realTime)
struct ChildProcessTests {
  @Test(
    "inherit no descriptor, and no blocked or ignored signal",
    arguments: [ChildProcess.LaunchMode.daemon, .task])
  func inheritance(role: ChildProcess.LaunchMode) async throws {
    let scratch = try ScratchDirectory()
    let leak = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
    try #require(leak > 2)
    defer { close(leak) }
    signal(SIGPIPE, SIG_IGN)
    // Run the programs directly, because a shell would reset some of the inherited state.
    for arguments in [["ls", "/proc/self/fd"], ["grep", "^Sig[BI]", "/proc/self/status"]] {
      let process = try ChildProcess(
        ProcessInvocation(arguments), as: role, log: scratch.path + "/log")
      try await waitUntil { process.exitStatus() != nil }
    }
    // Descriptor 3 is the directory that ls reads.
    #expect(
      scratch.text("log") == "0\n1\n2\n3\nSigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n")
  }

  @Test("a launched task has no other descriptors, and reports a failure of exec afterward")
  func launching() async throws {
    let leak = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
    defer { close(leak) }
    let task = try ChildProcess(
      launching: ProcessInvocation(["test", "!", "-e", "/proc/self/fd/\(leak)"]))
    let missing = try ChildProcess(launching: ProcessInvocation(["/no/such/program"]))
    try await waitUntil { task.exitStatus() != nil && missing.exitStatus() != nil }
    #expect(task.exitStatus() == .exited(0) && task.launchError == nil)
    #expect(missing.launchError?.description.contains("No such file") == true)
    #expect(fcntl(leak, F_GETFD) >= 0)
  }

  @Test("a task is killed with all its descendants, and with nothing else")
  func killing() async throws {
    let scratch = try ScratchDirectory()
    let bystander = try ChildProcess(ProcessInvocation(["sleep", "60"]), as: .task)
    defer { bystander.kill() }
    let task = try ChildProcess(
      scratch.shell(ScratchDirectory.descendants + "exec sleep 60"), as: .task)
    let pids = try await scratch.pids() + [task.pid]
    task.kill()
    try await waitUntil { !pids.contains(where: isRunning) }
    #expect(task.exitStatus() == .signalled(SIGKILL))
    #expect(bystander.exitStatus() == nil)
  }

  @Test("a task that exits by itself may leave a service running")
  func service() async throws {
    let scratch = try ScratchDirectory()
    let task = try ChildProcess(scratch.shell(ScratchDirectory.descendants + "exit 3"), as: .task)
    let pids = try await scratch.pids()
    defer { for pid in pids { kill(pid, SIGKILL) } }
    try await waitUntil { task.exitStatus() == .exited(3) }
    task.kill()
    #expect(pids.allSatisfy(isRunning))
  }

  @Test("an error names the program and the cause")
  func missing() {
    let error = #expect(throws: SpawnError.self) {
      try ChildProcess(ProcessInvocation(["/no/such/program"]), as: .task)
    }
    #expect(error?.description == "cannot run /no/such/program: No such file or directory")
  }
}
