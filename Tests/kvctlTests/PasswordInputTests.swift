import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("Password and context files as editors save them")
struct PasswordInputTests {
  private static func forms(of line: String) -> [[UInt8]] {
    let wide: [UInt8] = (line + "\r\n").utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
    return [line, line + "\n", line + "\r\n", line + "\r", "\u{feff}\(line)\r\n\r\n"]
      .map { Array($0.utf8) } + [[0xff, 0xfe] + wide]
  }

  @Test("the password is what the file shows", arguments: forms(of: "пароль 12"))
  func shown(bytes: [UInt8]) throws {
    let file = try TemporaryFile(bytes)
    #expect(try CredentialResolver.newPassword(of: "ann", file.path) == "пароль 12")
  }

  @Test(
    "a file that shows no single password is rejected with the cause",
    arguments: [
      ([0xef, 0xe0, 0xf0, 0x0a], "not UTF-8"), ([0x61, 0, 0x62, 0], "UTF-16LE"),
      ([0x61, 0x0d, 0x62], "invisible"), ([0x0a, 0x61], "empty"),
      ([0x61, 0x20, 0x0d, 0x0a], "white space"),
    ] as [([UInt8], String)])
  func rejected(bytes: [UInt8], cause: String) throws {
    let file = try TemporaryFile(bytes)
    let failure = #expect(throws: CommandFailure.self) {
      try CredentialResolver.newPassword(of: "ann", file.path)
    }
    #expect(failure?.message.contains(cause) == true)
  }

  @Test("the files of a context have the same words", arguments: forms(of: "https://a:1 token "))
  func context(bytes: [UInt8]) throws {
    let file = try TemporaryFile(bytes)
    #expect(try UserConfigDirectory.lines(of: file.path) == [["https://a:1", "token"]])
  }

  @Test("an unreadable file of a context does not count as missing")
  func unreadableContext() throws {
    #expect(throws: CommandFailure.self) { try UserConfigDirectory.read("/") }
    #expect(try UserConfigDirectory.read("/nowhere") == nil)
  }
}
