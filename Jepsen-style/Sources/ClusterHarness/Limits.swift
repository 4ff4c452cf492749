enum Limits {
  /// The free space that /dev/shm needs to take a test's data. Each node preallocates log segments.
  static let minFreeMemoryBytes: UInt = 1 << 30
}
