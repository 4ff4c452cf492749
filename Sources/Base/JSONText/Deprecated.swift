// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "JSONError")
public typealias JSONFault = JSONError
