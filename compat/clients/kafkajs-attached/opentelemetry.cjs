// Prints the spans, headers and metrics of OpenTelemetry's instrumentation. Its exporters write to memory.
const { KafkaJsInstrumentation } = require("@opentelemetry/instrumentation-kafkajs")
const { MeterProvider, MetricReader } = require("@opentelemetry/sdk-metrics")
const { NodeTracerProvider, SimpleSpanProcessor, InMemorySpanExporter } = require("@opentelemetry/sdk-trace-node")

const exporter = new InMemorySpanExporter()
const reader = new (class extends MetricReader {})()
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register()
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
