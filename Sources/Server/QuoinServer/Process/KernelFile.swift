import Glibc

/// Reads the small text files of /proc and /sys.
enum KernelFile {
  /// Up to 4 KiB of the file, or nil if it is empty or cannot be read.
  static func read(_ path: String) -> String? {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return nil }
    defer { close(file) }
    let text = String(unsafeUninitializedCapacity: 4096) {
      max(0, Glibc.read(file, $0.baseAddress, $0.count))
    }
    return text.isEmpty ? nil : text
  }
}
