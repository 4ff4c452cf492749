// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "ConsistencyProperty")
public typealias Property = ConsistencyProperty
