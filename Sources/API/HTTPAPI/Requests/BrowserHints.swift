/// What a request's headers reveal about the browser and the page that sent it.
struct BrowserHints: OptionSet {
  let rawValue: UInt8

  /// A browser's `User-Agent`, or `Origin`, `Referer` or `Sec-Fetch-Site`.
  static let browserHeader = BrowserHints(rawValue: 1)
  static let acceptLanguage = BrowserHints(rawValue: 2)
  static let fetchMode = BrowserHints(rawValue: 4)
  /// `Sec-Fetch-Site: same-origin`.
  static let sameOrigin = BrowserHints(rawValue: 8)
  /// `Sec-Fetch-Site` names another origin, even one of the same site.
  static let crossOrigin = BrowserHints(rawValue: 16)
  /// `Sec-Fetch-Dest: document`: the response replaces a whole page, which cannot read it.
  static let topLevel = BrowserHints(rawValue: 32)

  /// A page can replace `User-Agent` and suppress the other headers, except for `Accept-Language`.
  /// Node.js sends that too, but with a lone `Sec-Fetch-Mode`, which a page cannot produce.
  var indicatesBrowser: Bool {
    contains(.browserHeader) || contains(.acceptLanguage) && !contains(.fetchMode)
  }

  mutating func read(fetchSite value: Span<UInt8>) {
    insert(.browserHeader)
    // `none` means that the user entered the URL.
    if !value.isExactly("none") {
      insert(value.isExactly("same-origin") ? .sameOrigin : .crossOrigin)
    }
  }

  mutating func read(userAgent value: Span<UInt8>) {
    guard value.extracting(first: 8).isExactly("Mozilla/") else { return }
    // PowerShell borrows the browsers' prefix.
    let isScript = value.indices.contains {
      value.extracting(droppingFirst: $0).extracting(first: 11).isExactly("PowerShell/")
    }
    if !isScript { insert(.browserHeader) }
  }
}
