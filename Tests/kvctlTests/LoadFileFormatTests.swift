import BinaryCodec
import Testing

@testable import DataTransfer
@testable import kvctl

/// Loads a file with these bytes and returns its records as `key=value`.
private func read(
  _ bytes: [UInt8], _ suffix: String = ".tsv", encoding: TextEncoding? = nil,
  options: RecordParsingOptions = RecordParsingOptions()
) throws -> [String] {
  let file = try TemporaryFile(bytes, suffix: suffix)
  var source = InputRecordStream(try TextFileReader(file.path, encoding: encoding), options)
  try source.check(RecordSizeLimits(keyBytes: 100, valueBytes: 1000))
  var found: [String] = []
  while let record = try source.next() {
    found.append(
      String(decoding: record.key, as: UTF8.self) + "="
        + String(decoding: record.value, as: UTF8.self))
  }
  return found
}

private func read(
  _ text: String, _ suffix: String = ".tsv", options: RecordParsingOptions = RecordParsingOptions()
) throws -> [String] {
  try read(Array(text.utf8), suffix, options: options)
}

private func utf16(_ text: String, withBOM: Bool = true) -> [UInt8] {
  (withBOM ? [0xff, 0xfe] : []) + text.utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
}

@Suite("kvctl load: files as people save them")
struct LoadFileFormatTests {
  @Test("a byte-order mark is no part of the first key, and says how the rest is stored")
  func byteOrderMarks() throws {
    let text = "Zürich\t1 €\r\nb\t😀\r\n"
    let expected = ["Zürich=1 €", "b=😀"]
    #expect(try read([0xef, 0xbb, 0xbf] + Array(text.utf8)) == expected)
    #expect(try read(utf16(text)) == expected)
    let bigEndian = text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] }
    #expect(try read([0xfe, 0xff] + bigEndian) == expected)
    #expect(try read([0xef, 0xbb, 0xbf]) == [])
    let json = Array("{\"key\":\"a\",\"value\":\"1\"}".utf8)
    #expect(try read([0xef, 0xbb, 0xbf] + json, ".ndjson") == ["a=1"])
  }

  @Test("a read may end in the middle of a character")
  func longUTF16() throws {
    let values = (0..<300).map { String(repeating: "ü😀x", count: 200 + $0 % 7) }
    let text = zip(0..., values).map { "\($0)\t\($1)\n" }.joined()
    let file = try TemporaryFile(utf16(text))
    var source = InputRecordStream(try TextFileReader(file.path))
    for value in values { #expect(try source.next().map { Array($0.value) } == Array(value.utf8)) }
    #expect(try source.next() == nil)
  }

  @Test("UTF-16 without a BOM and legacy code pages are rejected with a hint")
  func unmarked() throws {
    let failure = #expect(throws: CommandFailure.self) { try read(utf16("a\t1\n", withBOM: false)) }
    #expect(failure?.message.contains("--encoding UTF-16LE") == true)
    let western = Array("a\t1\nb\tZ".utf8) + [0xfc] + Array("rich\n".utf8)
    let other = #expect(throws: CommandFailure.self) { try read(western) }
    let message = try #require(other?.message)
    #expect(message.contains("line 2") && message.contains("--encoding windows-1252"))
    #expect(message.contains("Zürich"), "\(message)")
    #expect(try read(western, encoding: .windows1252) == ["a=1", "b=Zürich"])
    let cyrillic = try #require(TextEncoding(argument: "CP1251"))
    #expect(try read([0xcf, 0x09, 0x31, 0x0a], encoding: cyrillic) == ["П=1"])
    #expect(TextEncoding(argument: "no-such-thing") == nil)
  }

  @Test("--encoding bytes takes a file as it is")
  func bytes() throws {
    let file = try TemporaryFile([0xff, 0xfe, 0x09, 0xfc, 0x0a])
    var source = InputRecordStream(try TextFileReader(file.path, encoding: .bytes))
    try source.check()
    let record = try #require(try source.next())
    #expect(Array(record.key) == [0xff, 0xfe] && Array(record.value) == [0xfc])
  }

  @Test("every kind of line end, and a last line without one")
  func lineEnds() throws {
    let expected = ["a=1", "b=2", "c=3"]
    #expect(try read("a\t1\r\nb\t2\r\nc\t3") == expected)
    #expect(try read("a\t1\rb\t2\rc\t3\r") == expected)
    #expect(try read("a\t1\nb\t2\r\n\n  \n\t\nc\t3\n\n\n") == expected)
    let failure = #expect(throws: CommandFailure.self) { try read("a\t1\nb\t2\rc\t3\n") }
    #expect(failure?.message.contains("line 2") == true)
  }

  @Test("spreadsheet-style quoting is detected in TSV files")
  func quotedTSV() throws {
    #expect(try read("\"a\"\t\"1\"\n\"b\"\t\"2\"\n") == ["a=1", "b=2"])
    #expect(try read("a\t\"He said \"\"hi\"\"\"\nb\t2\n") == [#"a=He said "hi""#, "b=2"])
    #expect(try read("a\t\"one\ntwo\"\nb\t\"tab\there\"\n") == ["a=one\ntwo", "b=tab\there"])
    #expect(try read("a\t\"Hello, world\"\r\nb\t2\r\n") == ["a=Hello, world", "b=2"])
    #expect(try read("key\tvalue\n\"a\"\t1\n") == ["a=1"])
    #expect(try read("a\t1\t\t\nb\t2\t\t\n") == ["a=1", "b=2"])
  }

  @Test("a listing of kvctl ls keeps its quotation marks")
  func listing() throws {
    let json = [
      "a\t\"Hello, world\"", "b\t\"say \\\\\"hi\\\\\"\"", "c\t\"open", "d\t{\"a\":1}", "e\t\"\"",
    ]
    #expect(
      try read(json.joined(separator: "\n")) == [
        "a=\"Hello, world\"", "b=\"say \\\"hi\\\"\"", "c=\"open", "d={\"a\":1}", "e=\"\"",
      ])
  }

  @Test("ambiguous backslashes and quotes require --format")
  func ambiguous() throws {
    let text = "a\t\"He said \"\"hi\"\"\"\nb\tC:\\temp\n"
    let failure = #expect(throws: CommandFailure.self) { try read(text) }
    #expect(failure?.message.contains("--format csv") == true)
    #expect(
      try read(text, options: RecordParsingOptions(format: .csv)) == [
        #"a=He said "hi""#, #"b=C:\temp"#,
      ])
    #expect(
      try read(text, options: RecordParsingOptions(format: .tsv)) == [
        #"a="He said ""hi""""#, "b=C:\temp",
      ])
  }

  @Test(
    "a spreadsheet's backslashes are never decoded unasked",
    arguments: [#"C:\temp\new"#, #"\\nas\temp"#, #"CORP\nancy"#, #"..\run"#, #"copy %TMP%\new"#],
    ["\n", "\r\n", "\r", ""])
  func windowsNames(name: String, end: String) throws {
    let text = "a\t\(name)\(end)"
    for bytes in [Array(text.utf8), utf16(text)] {
      let message = #expect(throws: CommandFailure.self) { try read(bytes) }?.message ?? ""
      #expect(message.contains("--format csv") && message.contains("--format tsv"))
      #expect(try read(bytes, options: RecordParsingOptions(format: .csv)) == ["a=\(name)"])
    }
  }

  @Test("escapes are decoded only in a file that kvctl could have written")
  func escapes() throws {
    let listing = #"a\#tone\ntwo\#nb\#tC:\\temp\\new\#nc\#tx:\n  - 1\#n"#
    #expect(try read(listing) == ["a=one\ntwo", #"b=C:\temp\new"#, "c=x:\n  - 1"])
    for saved in [listing.replacing("\n", with: "\r\n"), "\u{feff}" + listing] {
      #expect(throws: CommandFailure.self) { try read(saved) }
      let declared = try read(saved, options: RecordParsingOptions(format: .tsv))
      #expect(try read(listing) == declared)
    }
  }

  @Test(
    "a row wider than its header is rejected",
    arguments: [
      "key,value\nprice,1,50\n", "key,value,\nprice,1,50\n", "key,value,note\nprice,1,50,\n",
    ])
  func wideRow(text: String) {
    let message = #expect(throws: CommandFailure.self) { try read(text, ".csv") }?.message ?? ""
    #expect(message.contains("line 2") && message.contains("\"1,50\", quote it"), "\(message)")
  }

  @Test("a further tab is a column, or needs --format tsv")
  func furtherTabs() throws {
    #expect(try read("key\tvalue\tnote\na\t1\told\n") == ["a=1"])
    #expect(throws: CommandFailure.self) { try read("a\t1\told\nb\t2\n") }
    #expect(try read("a\t1\t2\n", options: RecordParsingOptions(format: .tsv)) == ["a=1\t2"])
  }

  @Test(
    "titles, repeated headers and totals are loaded only with --all-rows",
    arguments: [
      "Price list,\n,\na,1\n", "Prices,\na,1\n", "# from the shop, Monday\na,1\n",
      "a,1\nTotal,1\n", "a,1\nGrand Total:,1\n", "a,1\nPrinted on Monday,\n", "a,1\n\u{feff}b,2\n",
    ], [(",", ".csv"), ("\t", ".tsv")])
  func otherRows(table: String, form: (separator: String, suffix: String)) throws {
    let text = table.replacing(",", with: form.separator)
    let failure = #expect(throws: CommandFailure.self) { try read(text, form.suffix) }
    #expect(failure?.message.contains("--all-rows") == true)
    #expect(try read(text, form.suffix, options: .init(loadsAllRows: true)).count == 2)
  }

  @Test("a header is recognized wherever it is repeated", arguments: [",", "\t"])
  func repeatedHeader(separator: String) throws {
    for table in ["key,value\na,1\nkey,value\n", "Artikel,Preis\na,1\nArtikel,Preis\n"] {
      let text = table.replacing(",", with: separator)
      let failure = #expect(throws: CommandFailure.self) {
        try read(text, separator == "," ? ".csv" : ".tsv", options: .init(hasHeader: true))
      }
      #expect(failure?.message.contains("line 3") == true)
    }
  }

  @Test("ordinary keys with empty values are data")
  func emptyValues() throws {
    #expect(try read("API_KEY\t\ndocs/my file\t\nflag\t\ntotal\t3\n").count == 4)
  }

  @Test("a row with too many cells is rejected, also across lines", arguments: [",", "\"\n\","])
  func hugeRow(cell: String) {
    let text = "a," + String(repeating: cell, count: 20_000) + "\n"
    let failure = #expect(throws: CommandFailure.self) { try read(text, ".csv") }
    #expect(failure?.message.contains("more than 16384 cells") == true)
  }

  @Test("keys that had a lease are loaded only on request")
  func leases() throws {
    let text = #"{"key":"a","value":"","lease":0}\#n{"key":"lock","value":"","lease":7}"#
    #expect(try read(text, ".ndjson") == ["a="])
    #expect(try read(text, ".ndjson", options: .init(includesLeased: true)) == ["a=", "lock="])
  }

  @Test("the CSV separator is detected from consistent column counts")
  func separators() throws {
    #expect(try read("a,1\nb,\"x, \"\"y\"\"\"\n", ".csv") == ["a=1", #"b=x, "y""#])
    #expect(try read("a;1\r\nb;Hello, world\r\n", ".CSV") == ["a=1", "b=Hello, world"])
    #expect(try read("a\t1,5\nb\t2\n", ".csv") == ["a=1,5", "b=2"])
    #expect(try read("sep=;\r\na;1,5\r\n", ".csv") == ["a=1,5"])
    #expect(try read("a, \"1\" \n", ".csv") == ["a=1"])
    #expect(try read("a, 1\nb, 2\n", ".csv") == ["a=1", "b=2"])
    #expect(try read("a, 1\nb,\"x, y\"\n", ".csv") == ["a=1", "b=x, y"])
    #expect(try read("a, 1\nb,2\n", ".csv") == ["a= 1", "b=2"])
    let failure = #expect(throws: CommandFailure.self) { try read("a;1,5\nb;2,5\n", ".csv") }
    #expect(failure?.message.contains("--separator") == true)
    let semicolon = try #require(CSVSeparator(argument: ";"))
    #expect(
      try read("a;1,5\nb;2,5\n", ".csv", options: RecordParsingOptions(separator: semicolon)) == [
        "a=1,5", "b=2,5",
      ])
  }

  @Test("a header names the columns; an ambiguous one requires a flag")
  func headers() throws {
    #expect(try read("key,value\na,1\n", ".csv") == ["a=1"])
    #expect(try read("id,Value , KEY\n7,1,a\n8,2,b\n", ".csv") == ["a=1", "b=2"])
    #expect(
      try read("name,price\na,1\n", ".csv", options: RecordParsingOptions(hasHeader: true)) == [
        "a=1"
      ])
    #expect(
      try read("key,value\na,1\n", ".csv", options: RecordParsingOptions(hasHeader: false)) == [
        "key=value", "a=1",
      ])
    #expect(try read("key\tvalue\n") == ["key=value"])
    let failure = #expect(throws: CommandFailure.self) { try read("Key\tValue\na\t1\n") }
    #expect(failure?.message.contains("--no-header") == true)
    #expect(
      try read("Key\tValue\na\t1\n", options: RecordParsingOptions(hasHeader: true)) == ["a=1"])
    #expect(
      try read("Key\tValue\na\t1\n", options: RecordParsingOptions(hasHeader: false)) == [
        "Key=Value", "a=1",
      ])
  }

  @Test("NDJSON: a value that is no text is stored as it is written")
  func values() throws {
    let lines = [
      #"{"key":"n","value":1.50}"#, #"{"key":"t","value":true}"#, #"{"key":7,"value":"x"}"#,
      #"{"key":"o","value":{"a": [1, null]}}"#, "", #"{"key":"é","value":"\u00e9"}"#,
    ]
    #expect(
      try read(lines.joined(separator: "\r\n"), ".NDJSON") == [
        "n=1.50", "t=true", "7=x", #"o={"a": [1, null]}"#, "é=é",
      ])
  }

  @Test(
    "an invalid record is rejected before any write, with its line and a hint",
    arguments: [
      (".ndjson", #"{"key":"a","value":null}"#, "null"),
      (".ndjson", #"{"key":"a","value":"1","value":"2"}"#, "only one value"),
      (".ndjson", #"{"key":true,"value":"1"}"#, "string"), (".json", #"[{"key":"a"}]"#, "jq -c"),
      (".json", "{", "jq -c ."), (".csv", "b,c,d", "quote any value"), (".csv", "b", "','"),
      (".csv", "\"b,2", "closing"), (".csv", "\"b\"c,2", "closing"), (".csv", ",2", "key is empty"),
      (".csv", "key,value", "rows above"),
      (".tsv", "b,2", "--format csv"), (".txt", #"{"key":"b"}"#, "--format ndjson"),
      (".tsv", "b\t\(String(repeating: "x", count: 1001))", "1,001 bytes"),
    ])
  func refused(suffix: String, line: String, advice: String) throws {
    let first =
      switch suffix {
      case ".csv": "a,1\n"
      case ".tsv", ".txt": "a\t1\n"
      default: "{\"key\":\"z\",\"value\":\"\"}\n"
      }
    let failure = #expect(throws: CommandFailure.self) { try read(first + line, suffix) }
    let message = try #require(failure?.message)
    #expect(message.contains("line 2") && message.contains(advice), "\(message)")
  }
}
