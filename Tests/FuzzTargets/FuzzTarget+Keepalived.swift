internal import AdminSupport
internal import BinaryCodec
internal import ClusterManifest

extension FuzzTarget {
  /// `apply` accepts every translation, in both formats. A form feed separates the files `0`, `1`
  /// and so on, which may include each other; the real file system is never read.
  static func keepalived(_ input: [UInt8]) {
    let texts = input.split(separator: 0x0C, omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    let names = texts.indices.map { "\($0)" }
    let files = KeepalivedFiles(
      matching: { pattern in names.filter { $0 == pattern || pattern == "*" && $0 != "0" } },
      read: { texts[Int($0) ?? 0] })
    guard let translation = try? KeepalivedTranslation("0", files: files, configID: "a") else {
      return
    }
    precondition(translation.notes.allSatisfy { names.contains($0.file) && !$0.reason.isEmpty })
    guard !translation.isEmpty else { return }
    for file in [translation.yamlLines.joined(separator: "\n"), translation.json] {
      do { _ = try Manifest(parsing: Bytes(file.utf8)) } catch {
        preconditionFailure("apply rejects the translation: \(error.lines(file: "output"))")
      }
    }
  }
}
