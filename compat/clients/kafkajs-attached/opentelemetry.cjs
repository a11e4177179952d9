// Prints the spans, headers and metrics of OpenTelemetry's instrumentation. Its exporters write to memory.
const { context, propagation, trace } = require("@opentelemetry/api")
const { AsyncLocalStorageContextManager } = require("@opentelemetry/context-async-hooks")
const { W3CTraceContextPropagator } = require("@opentelemetry/core")
const { KafkaJsInstrumentation } = require("@opentelemetry/instrumentation-kafkajs")
const { MeterProvider, MetricReader } = require("@opentelemetry/sdk-metrics")
const { TracerProvider, SimpleSpanProcessor, InMemorySpanExporter } = require("@opentelemetry/sdk-trace")

const exporter = new InMemorySpanExporter()
const reader = new (class extends MetricReader {})()
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }))
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
propagation.setGlobalPropagator(new W3CTraceContextPropagator())
new KafkaJsInstrumentation().setMeterProvider(new MeterProvider({ readers: [reader] }))

require("./traffic.cjs")(require("kafkajs")).then(async (headers) => {
  const all = exporter.getFinishedSpans()
  const spans = all.map(({ name, attributes, links, parentSpanContext }, index) => ({
    name,
    // At its first call, kafkajs does not know the id of the cluster.
    attributes: index === 0 ? {} : attributes,
    links: links.length,
    parent: all.findIndex((span) => span.spanContext().spanId === parentSpanContext?.spanId),
  }))
  const metrics = (await reader.collect()).resourceMetrics.scopeMetrics
    .flatMap((scope) => scope.metrics)
    .map(({ descriptor, dataPoints: [{ value }] }) => [descriptor.name, value.count > 0 || value])
  console.log(JSON.stringify({ spans, headers, metrics }))
})
