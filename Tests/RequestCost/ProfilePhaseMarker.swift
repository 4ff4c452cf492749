/// Marks a phase boundary. callgrind runs with `--dump-before=request_cost_phase_mark`, so each
/// call starts a new dump.
enum ProfilePhaseMarker {
  @_silgen_name("request_cost_phase_mark")
  @inline(never) @_optimize(none)
  static func mark() {}
}
