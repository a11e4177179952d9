/** Explains what limits a row. `npm run bench -- --profile ROW` shows where its time goes. */
export const rowTexts: Readonly<Record<string, string>> = {
  "produce-1k":
    "The two cores decide the rate, and the load generator needs about half of their work. Ottla does not use O_DIRECT, because a consumer that is a moment behind would then read from the disk.",
  "produce-100": "The load generator decides the rate.",
  "consume-cached": "The load generator decides the rate.",
  "drain-cached": "Both systems use sendfile(2). Ottla sends on one thread.",
  "remote-cached": "The kernel here also does the work of the network card.",
  latency: "Ottla syncs each record before a consumer gets it, and Apache Kafka does not.",
  "many-producers":
    "The broker needs most of one core for this load, so the latency rises steeply on a slower processor. With more cores, `--brokers auto` divides the work. But a process with several brokers makes more full garbage collections, and these can raise the p99 above 10 ms.",
  "faulty-node":
    "One of three nodes with default settings has the fault for 14 s. Ottla's client writes to each partition five to ten times a second. The figure is the longest time for which one record was the oldest that waited in its partition.",
  replicated: "Three brokers and the load generator share one disk and two cores.",
}
