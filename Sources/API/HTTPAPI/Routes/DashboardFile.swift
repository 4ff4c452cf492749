internal import BinaryCodec
internal import CWebFiles

/// One of the dashboard's static files.
struct DashboardFile {
  let name: String
  let bytes: [UInt8]

  static let all: [DashboardFile] = {
    var count = 0
    let files = web_dashboard_files(&count)
    return UnsafeBufferPointer(start: files, count: count).map {
      DashboardFile(name: String(cString: $0.name), bytes: Array(String(cString: $0.text).utf8))
    }
  }()

  /// The HTML page, which `CWebFiles` lists first.
  static var page: DashboardFile { all[0] }

  var content: ResponseHead.ContentType {
    name.hasSuffix(".html") ? .page : name.hasSuffix(".css") ? .style : .script
  }
}

extension DashboardFile {
  init?(named name: Bytes) {
    guard let file = Self.all.first(where: { $0.name.utf8.elementsEqual(name) }) else { return nil }
    self = file
  }
}

extension Response {
  mutating func render(_ file: DashboardFile) { body(file.bytes[...], file.content) }
}
