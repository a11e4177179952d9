/**
 * Explains what limits a row, and what the distance to its limit consists of.
 *
 * The shares come from `npm run bench -- --profile ROW` on the machine of the row's figures.
 */
export const rowTexts: Readonly<Record<string, string>> = {
  "produce-1k":
    "The two cores decide the rate, and the load generator needs more than one of them. With Reno for both systems, the ratios were 1.16 and 0.74. On another machine with a disk of 640 MB/s, the rate was 0.96 of the disk's. Of the broker's CPU, 38 % is the page cache and the file system, 26 % is the rest of the kernel, 13 % checksums with their copy, and 4 % parsing; the rest is JavaScript for each request, and Node. The limit uses O_DIRECT, which Ottla does not: the copy into aligned memory leaves a gain of only 7 to 16 %, and a consumer that is a moment behind would read from the disk.",
  "produce-100":
    "The load generator decides the rate: it needs more than one of the two cores. The broker has the costs of produce-1k, and checks ten times as many records.",
  "consume-cached": "The load generator decides the rate, also that of Ottla in consume-cold.",
  "drain-cached":
    "Both systems use sendfile(2). Ottla sends on one thread, and waits for the reader's next request. With Reno for both systems, the ratios were 1.11 and 0.57.",
  "drain-cold":
    "The broker reads several files at once, so it can exceed the limit of one loop. A thread loads the bytes, which is a second pass over their pages.",
  "remote-cached":
    "The kernel here also does the work of the network card. Ottla is slower than Apache Kafka: it sends on one thread, which the readers interrupt because they share its cores. Sending on several threads, as Apache Kafka does, gave 8 % more rate for 8 % more CPU.",
  "remote-cold": "As drain-cold.",
  "five-groups":
    "The two cores decide the rate, and the load generator needs more than half of their work. The broker has the costs of produce-1k and five times those of drain-cached.",
  latency:
    "Ottla syncs each record before a consumer gets it, and Apache Kafka does not. The rest is handling two requests and waking a thread.",
  "many-producers":
    "The broker needs most of one core for this load, so the latency rises steeply on a slower processor: where the minimal server in Node.js had a p99 of 18 ms, Ottla had 80 ms and Apache Kafka 271 ms. There, 38 % of the main thread was the kernel, about 20 % Node's sockets and files, and the rest Ottla's code, in which no function had more than 2 %. With more cores, `--brokers auto` divides the work. But a process with several brokers makes more full garbage collections, and these can raise the p99 above 10 ms.",
  "tls-stream":
    "The ratios depend on the processor: on an AMD EPYC, an earlier version produced at 0.91 of the rate of Apache Kafka.",
  replicated:
    "Three brokers and the load generator share one disk and two cores. Each replica has the costs of produce-1k, with smaller writes and more syncs. Of the brokers' CPU, 62 % is the kernel, 12 % checksums, and the rest JavaScript and Node.",
  "catch-up":
    "All brokers share one disk, where a small sync waits for the large reads and writes. Ottla's records wait for the slowest of three syncs; that of a follower has a p99 of 5 to 8 ms. The follower fetches 3 MiB ahead of its disk; with 4 MiB the rate is 3 % higher, and the p99 of other records is 25 % higher. The limit of the rate has no checksums and no other records. Of the brokers' CPU, 56 % is the kernel, 9 % checksums and about 10 % compilation; the rest is JavaScript and Node.",
}
