/**
 * Explains for each main row what limits it, and what the distance to its limit consists of.
 *
 * The shares come from `npm run bench -- --profile ROW` on the machine of the row's figures.
 */
export const rowTexts: Readonly<Record<string, string>> = {
  "produce-1k":
    "The two cores decide the rate, and the load generator needs more than one of them. With a disk of 640 MB/s, the rate is 0.96 of the disk's. Of the broker's CPU, 28 % is the page cache and the file system, 21 % are copies and the network in the kernel, 9 % checksums and 4 % parsing; the rest is JavaScript for each request, and Node. The kernel's part alone is about as large as the CPU target. The limit uses O_DIRECT, which Ottla does not: a consumer that is a moment behind would read from the disk.",
  "produce-100":
    "The load generator decides the rate: it needs more than one of the two cores. The broker has the costs of produce-1k, and checks ten times as many records.",
  "drain-cached":
    "Both systems use sendfile(2), Apache Kafka on several threads, so it can exceed the limit of one loop. In addition to the loop, the broker reads batch headers and answers requests, and it waits for the reader's next request.",
  "drain-cold":
    "The broker reads several files at once, so it can exceed the limit of one loop. A thread loads the bytes, which is a second pass over their pages.",
  "remote-cached":
    "One core decides the rate: a broker has one thread, and Apache Kafka uses both cores. 82 % of the broker's CPU is the kernel, which here also does the work of the network card. The CPU target is below the limit.",
  "remote-cold": "As drain-cold. The CPU target is below the limit.",
  "five-groups":
    "The two cores decide the rate, and the load generator needs more than half of their work. The broker has the costs of produce-1k and five times those of drain-cached.",
  latency:
    "Each record waits for a sync, and that of Apache Kafka does not. The limit alone is above half of Kafka's p99. The rest is handling two requests and waking a thread.",
  "many-producers":
    "The broker needs most of one core for this load, so the latency rises steeply on a slower processor: where the minimal server in Node.js had a p99 of 18 ms, Ottla had 80 ms and Apache Kafka 271 ms. There, 38 % of the main thread was the kernel, about 20 % Node's sockets and files, and the rest Ottla's code, in which no function had more than 2 %. With more cores, `--brokers auto` divides the work. Only a process with one broker enlarges its heap to avoid full garbage collections, which can raise the p99 above 10 ms.",
  replicated:
    "Three brokers and the load generator share one disk and two cores, of which they use about 80 %. Each replica has the costs of produce-1k, with smaller writes and more syncs. O_DIRECT on the followers gave no measurable gain.",
  "catch-up":
    "All brokers share one disk, where a small sync waits for the large writes, and threads wait for a core as long as they run. The follower fetches 4 MiB ahead of its disk; with 32 MiB the rate is about 15 % higher, but the p99 of other records 2.5 times as high. The limit has no checksums and no other records. The leaders read every byte from that disk too. In a profile with 2 GB, 42 % of the brokers' CPU is the kernel and 4 % checksums. The rest is JavaScript and Node, with the compilation in the restarted process, and is not physical.",
}
