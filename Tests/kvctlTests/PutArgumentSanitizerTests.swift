import ArgumentParser
import Testing

@testable import kvctl

@Suite("A value that begins with a dash")
struct PutArgumentSanitizerTests {
  @Test(
    "is refused where it would be taken for an option, and nothing is written",
    arguments: [
      "--help", "-h", "-hello", "--version", "--file=/etc/hosts", "-f=/etc/hosts", "--file",
      "--prev",
      "--resend", "--endpoints=10.0.0.1:7379", "-o", "--generate-completion-script", "---",
    ])
  func refused(text: String) throws {
    for arguments in [
      ["put", "note", text], ["--endpoints", "h:1", "put", "note", text],
      ["put", "note", text, "-o", "json"], ["cas", "note", text, "--absent"],
    ] {
      let failure = #expect(throws: CommandFailure.self) { _ = try Kvctl.parsed(arguments) }
      #expect(failure?.status == .usage && failure?.message.contains(" -- KEY VALUE") == true)
    }
  }

  @Test("is accepted after --, or if it is a negative number")
  func values() throws {
    for (arguments, value) in [
      (["put", "note", "--", "--help"], "--help"), (["put", "--", "note", "--file=x"], "--file=x"),
      (["put", "--prev", "note", "--", "-o"], "-o"), (["put", "note", "-5"], "-5"),
      (["put", "note", "-.5", "--prev"], "-.5"), (["put", "note", "-"], "-"),
    ] {
      let command = try #require(try Kvctl.parsed(arguments) as? PutCommand)
      #expect(command.value.value == value, "\(arguments)")
      #expect(command.key.description == "note")
    }
  }

  @Test("does not change what options mean elsewhere")
  func options() throws {
    let file = try #require(try Kvctl.parsed(["put", "file", "--file", "-"]) as? PutCommand)
    #expect(file.value.file == "-")
    let before = try #require(try Kvctl.parsed(["put", "--file=x", "file"]) as? PutCommand)
    #expect(before.value.file == "x")
    let cas = try #require(
      try Kvctl.parsed(["cas", "k", "--revision", "7", "v", "-o", "json"]) as? CasCommand)
    #expect(cas.revision == 7 && cas.value.value == "v" && cas.output.format == .json)
    for option in [["--lock", "nightly@7"], ["--ttl", "1h"], ["--endpoints", "localhost:7379"]] {
      let put = try #require(try Kvctl.parsed(["put"] + option + ["note", "v"]) as? PutCommand)
      #expect(put.value.value == "v", "\(option)")
    }
  }

  @Test("--help is recognized only without other arguments")
  func help() {
    for arguments in [["put", "--help"], ["cas", "-h"], ["--help"], ["put"]] {
      let command = try? Kvctl.parsed(arguments)
      #expect(!(command is PutCommand) && !(command is CasCommand))
      #expect((try? PutArgumentSanitizer.ordered(arguments)) == arguments)
    }
    #expect(throws: CommandFailure.self) { _ = try Kvctl.parsed(["put", "a", "b", "--help"]) }
    #expect(throws: CommandFailure.self) { _ = try Kvctl.parsed(["put", "--help", "b"]) }
  }

  @Test("the sanitizer lists every option that takes a value")
  func optionsWithValues() {
    for usage in [PutCommand.helpMessage(columns: 500), CasCommand.helpMessage(columns: 500)] {
      for line in usage.split(separator: "\n") where line.hasPrefix("  -") && line.contains(" <") {
        let names = line.split(separator: " ").prefix { !$0.hasPrefix("<") }
          .map { $0.filter { $0 != "," } }
        #expect(names.allSatisfy(PutArgumentSanitizer.optionsWithValue.contains), "\(line)")
      }
    }
  }
}
