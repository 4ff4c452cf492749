// Re-exported because most files use `HarnessError` or `TextFile`.
@_exported public import ClusterHarness
