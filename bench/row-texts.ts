/**
 * Explains for each main row what limits it, and what the distance to its limit consists of.
 *
 * The shares come from `npm run bench -- --profile ROW` on the machine of the row's figures.
 */
export const rowTexts: Readonly<Record<string, string>> = {
  "produce-1k":
    "The disk decides the rate. Of the broker's CPU, 38 % is the page cache and the file system, 23 % are copies and the network in the kernel, 10 % checksums and 3 % parsing; the rest is JavaScript for each request, and Node. The kernel's part alone is above the CPU target. The limit uses O_DIRECT, which Ottla does not: a consumer that is a moment behind would read from the disk.",
  "produce-100":
    "The load generator decides the rate: it needs more than one of the two cores. The broker has the costs of produce-1k, and checks ten times as many records.",
  "drain-cached":
    "Both systems use sendfile(2). In addition to the loop, the broker reads batch headers and answers requests, and it waits for the reader's next request.",
  "drain-cold":
    "The disk decides the rate. Each reader has one request in flight, so the disk is not always busy. A thread loads the bytes, which is a second pass over their pages.",
  "remote-cached":
    "One core decides the rate: a broker has one thread, and Apache Kafka uses both cores. 83 % of the broker's CPU is the kernel, which here also does the work of the network card. The CPU target is below the limit.",
  "remote-cold": "As drain-cold. The CPU target is below the limit.",
  "five-groups":
    "The two cores decide the rate, and the load generator needs more than half of their work. The broker has the costs of produce-1k and five times those of drain-cached.",
  latency:
    "Each record waits for a sync, and that of Apache Kafka does not. The sync's p99 alone is above half of Kafka's p99. The rest is handling two requests and waking a thread.",
  "many-producers":
    "The two cores decide: server and load generator need most of them, so threads wait for a core. The limit varies from 5 to 10 ms between days, and a minimal server in Node.js is slower (limit-many). Of the broker's main thread, 38 % is the kernel, about 20 % Node's sockets and files, and the rest Ottla's code, in which no function has more than 2 %. That rest is not physical; with more cores, `--brokers auto` divides it.",
  replicated:
    "One disk stores all three replicas and decides the rate; twice the rate of Apache Kafka is above its limit. Each replica has the costs of produce-1k, with smaller writes and more syncs. O_DIRECT on the followers gave no measurable gain.",
  "catch-up":
    "All brokers share one disk, where a small sync waits for the large writes; this limit alone is above the target for the p99. The follower fetches 4 MiB ahead of its disk; with 32 MiB the rate is about 15 % higher, but the p99 of other records 2.5 times as high. The limit has no checksums and no other records. The leaders read every byte from that disk too, and the two cores are idle for less than 10 % of the time.",
}
