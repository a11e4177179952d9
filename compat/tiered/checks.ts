/** Declares the checks of tiered storage, and the command `tiered-kill-loop` for longer runs. */
import type { Check } from "../check.js"
import { kafkaVersion } from "../kafka.js"
import { expect } from "../work.js"
import { compareWithKafka } from "./compared.js"
import { tieredKillLoop } from "./kill-loop.js"
import { checkS3Options } from "./s3-options.js"
import { checkEmptyMountPoint, checkLostLocalStart } from "./lost-state.js"
import { type S3Product, s3Products } from "./s3-servers.js"
import { manualRestore } from "./manual-restore.js"
import { restoreSegments } from "./restore-segments.js"

const withServer = (product: S3Product, rounds: number): Check => ({
  name: `tiered-storage-${product}`,
  about: `three brokers and ${product} ${s3Products[product].version} are killed`,
  needsBroker: false,
  run: () => tieredKillLoop({ product, rounds, seed: String(Date.now()) }),
})

export const tieredStorageChecks: readonly Check[] = [
  withServer("minio", 4),
  withServer("seaweedfs", 2),
  manualRestore,
  restoreSegments,
  // Its first build takes minutes.
  withServer("versitygw", 4),
  {
    name: "tiered-s3-options",
    about: "proxies and other services in front of MinIO",
    needsBroker: false,
    run: checkS3Options,
  },
  {
    name: "tiered-storage-compared",
    about: `Apache Kafka ${kafkaVersion} with LocalTieredStorage`,
    needsBroker: false,
    run: compareWithKafka,
  },
  {
    name: "tiered-lost-file",
    about: "a follower loses local-start-checkpoint and leads",
    needsBroker: false,
    run: checkLostLocalStart,
  },
  {
    name: "tiered-empty-mount",
    about: "an empty directory takes the place of the store",
    needsBroker: false,
    run: checkEmptyMountPoint,
  },
]

export async function tieredKillLoopCommand(options: Readonly<Record<string, string>>): Promise<boolean> {
  const { store = "minio", rounds = "20", seed = String(Date.now()) } = options
  expect(Object.hasOwn(s3Products, store), `--store ${store}: use ${Object.keys(s3Products).join(", ")}`)
  expect(/^[1-9]\d*$/.test(rounds), `--rounds ${rounds}: use a positive number`)
  const note = await tieredKillLoop({ product: store as S3Product, rounds: Number(rounds), seed })
  process.stdout.write(`PASS tiered-kill-loop (${store}, seed ${seed})  ${note}\n`)
  return true
}
