/** Finds tracing libraries in the process. They attach only to a package with the version and the files of kafkajs. */

/** Each library has a global variable. Undefined: none is in use. */
export function tracerWarning(globals: object): string | undefined {
  const tracers: Record<string, unknown> = {
    "dd-trace": Reflect.get(globals, "_ddtrace"),
    Sentry: Reflect.get(globals, "__SENTRY__"),
    OpenTelemetry: Reflect.get(globals, Symbol.for("opentelemetry.js.api.1"))?.trace,
  }
  const name = Object.keys(tracers).find((each) => tracers[each] !== undefined)
  return (
    name &&
    `${name} does not recognize Ottla as kafkajs, so it makes no spans and no trace headers for these messages. Install the package in Ottla's folder kafkajs/ and import "kafkajs": see "Without changing imports" in docs/build/kafkajs.md`
  )
}
