import JSONText
import Testing

@testable import CommandOutput
@testable import kvctl

@Suite("Data cannot control a terminal")
struct PrinterTests {
  private func output(
    onTerminal: Bool, _ body: (inout Printer) throws -> Void
  ) rethrows -> String? {
    var printer = Printer(isTerminal: onTerminal)
    try body(&printer)
    return String(validating: printer.pending, as: UTF8.self)
  }

  @Test("text is escaped wherever it goes", arguments: [true, false])
  func text(onTerminal: Bool) throws {
    let text = try output(onTerminal: onTerminal) { try $0.line("a\tb\u{1b}]0;c\u{7}\r\u{9b}") }
    #expect(text == "a\tb" + #"\x1b]0;c\x07\r\u009b"# + "\n")
  }

  @Test("a value is exact in a pipe, and escaped on a terminal")
  func values() throws {
    let value: [UInt8] = [0x61, 0x0a, 0x1b, 0xff]
    var piped = Printer(isTerminal: false)
    try piped.write(value)
    try piped.line(value)
    #expect(piped.pending == value + value + [0x0a])
    #expect(try output(onTerminal: true) { try $0.write(value) } == "a\n" + #"\x1b\xff"#)
  }

  @Test("JSON on a terminal has no controls, and the same meaning")
  func json() throws {
    let value = "\\\u{7f}\u{1b}\u{9b}ä"
    var json = JSONWriter()
    json.value(value)
    let text = try #require(try output(onTerminal: true) { try $0.line(json.bytes) })
    #expect(text == #""\\\u007f\u001b\u009bä""# + "\n")
    var scanner = JSONScanner(Array(text.utf8))
    #expect(try scanner.readString() == value)
  }

  @Test("kvctl's own styles are kept, and the same sequences in data are not")
  func styles() throws {
    let styled = Terminal.styled("a\u{1b}[0m\nb", .red, hasColor: true)
    let text = try output(onTerminal: true) { try $0.line(styled + "\u{1b}[31m") }
    #expect(text == "\u{1b}[31m" + #"a\x1b[0m\nb"# + "\u{1b}[0m" + #"\x1b[31m"# + "\n")
  }

  @Test("a screen is redrawn in place on a terminal, and appended elsewhere")
  func screen() throws {
    let lines = ["a\u{1b}[H"]
    #expect(
      try output(onTerminal: true) { try $0.screen(lines) }
        == "\u{1b}[H" + #"a\x1b[H"# + "\u{1b}[K\n\u{1b}[J")
    #expect(try output(onTerminal: false) { try $0.screen(lines) } == #"a\x1b[H"# + "\n\n")
  }

  @Test("a table's cell stays in its row and column")
  func cells() {
    var table = Table([("A", .left), ("B", .left)])
    table.add(["1\n2", "\u{1b}"])
    table.add(["3", "\t"])
    #expect(table.lines(width: nil).dropFirst() == [#"1\n2  \x1b"#, #"3     \t"#])
  }
}
