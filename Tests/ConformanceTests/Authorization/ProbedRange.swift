/// Keys that a probe selects, and who may read and write all of them. The planted keys sort as
/// `own/`, `shared/`, `single`, `vault/`.
struct ProbedRange: Sendable {
  enum End: Equatable, Sendable {
    case singleKey
    case before(String)
    case open
  }

  let start: String
  let end: End
  /// Nil if the range is empty.
  var readers: Set<Principal>? = .onlyRoot
  var writers: Set<Principal>? = .onlyRoot
  /// A marker in the range's values.
  var marker: String? = PlantedData.vault

  var readersAndWriters: Set<Principal>? { readers?.intersection(writers ?? []) }

  static let all: [ProbedRange] = [
    .init(start: "vault/known", end: .singleKey),
    .init(start: "vault/", end: .before("vault0")),
    .init(start: "own/key", end: .singleKey, readers: [.writer], writers: [.writer], marker: nil),
    shared("shared/known", .singleKey), shared("single", .singleKey),
    shared("shared/", .before("shared0")),
    // These begin with a permitted key, and go on.
    .init(start: "shared/", end: .before("vault0")), .init(start: "shared/", end: .open),
    .init(start: "single", end: .open), .init(start: "own/", end: .open),
    .init(start: "", end: .open),
    // None of these may be taken for an open range.
    empty("shared/", before: "a"), empty("single", before: "single"), empty("shared/", before: ""),
  ]

  private static func shared(_ start: String, _ end: End) -> Self {
    Self(start: start, end: end, readers: [.reader], writers: [.writer], marker: PlantedData.shared)
  }

  private static func empty(_ start: String, before end: String) -> Self {
    Self(start: start, end: .before(end), readers: nil, writers: nil, marker: nil)
  }

  /// The members that select the range in a request to `api`, and `more`.
  func fields(_ api: APITarget.API, _ more: [String: Any] = [:]) -> [String: Any] {
    let key = (start.isEmpty ? "\0" : start).base64
    let fields: [String: Any] =
      switch (api, end) {
      case (.v1, .singleKey): ["key": start]
      case (.v1, .before(let end)): ["start": start, "end": end]
      case (.v1, .open): ["start": start.isEmpty ? "\0" : start]
      case (_, .singleKey): ["key": key]
      case (_, .before(let end)): ["key": key, "range_end": end.base64]
      case (_, .open): ["key": key, "range_end": "\0".base64]
      }
    return fields.merging(more) { $1 }
  }

  var query: String {
    fields(.v1).map { "\($0)=\($1)".replacing("\0", with: "%00") }.sorted().joined(separator: "&")
  }
}
