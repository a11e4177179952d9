import assert from "node:assert/strict"
import { test } from "node:test"
import { type Ran, runOttla } from "../fixtures/command.js"
import { jsonKeys } from "../json-schema.js"

const size = (line: string): Promise<Ran> => runOttla(["cluster", "size", ...line.split(" ")])
/** Disk space decides this example, so the number of machines does not depend on the measured costs. */
const example = "--in 1GB/s --groups 5 --retention 7d --replicas 3 --disk 48TB"

test("cluster size needs no cluster, and prints each number with its arithmetic", async () => {
  const { code, out } = await size(example)
  assert.equal(code, 0)
  assert.match(out, /^machines +52 +decided by disk space/m)
  assert.match(out, /^disk space +52 +1 GB\/s x 604,800 s \(7d\) x 3 replicas = 1\.81 PB$/m)
  assert.match(out, /1\.81 PB \/ \(48 TB x 75%\) needs 51, \+ 1 for a lost machine$/m)
  for (const name of ["brokers", "controllers", "partitions", "disks", "network", "memory", "CPU"])
    assert.match(out, new RegExp(`^${name} +\\d`, "m"))
})

test("the JSON output of cluster size has the documented keys", async () => {
  const data = JSON.parse((await size(`${example} -o json`)).out)
  assert.deepEqual(Object.keys(data), jsonKeys["cluster size"])
  assert.deepEqual([data.machines, data.controllers, data.decidedBy], [52, 5, "disk space"])
})

test("cluster size warns on standard error, and still succeeds", async () => {
  const warnings = {
    "--in 50GB/s": /beyond the simulated size of 60 brokers and 10,000 partitions/,
    "--in 1KB/s --replicas 1": /the records on a lost disk are lost/,
    "--in 1KB/s --retention 6m": /minutes, not months/,
    "--in 1KB/s --racks 2 --reserve rack": /one rack has the majority of the controllers/,
    "--in 1KB/s": /^$/,
  }
  for (const [line, warning] of Object.entries(warnings)) {
    const { code, err } = await size(`${line} --disk 48TB`)
    assert.equal(code, 0, line)
    assert.match(err, warning)
  }
})

test("cluster size refuses a wrong argument with exit code 2, and names the option", async () => {
  const errors = {
    "--disk 1TB": /--in is missing; write for example --in 1GB\/s/,
    "--in 0MB/s --disk 1TB": /--in 0MB\/s: write a value from/,
    "--in 1Gb/s --disk 1TB": /--in 1Gb\/s can mean bits or bytes/,
    "--in 1GB/s --disk 48": /--disk 48 has no complete unit/,
    "--in 1GB/s --disk 1TB --retention 7": /--retention 7 is not a duration/,
    "--in 1GB/s --disk 1TB --free-disk 100%": /--free-disk 100%: write a value from 0% to 90%/,
    "--in 1GB/s --disk 1TB --reserve rack": /--reserve rack needs --racks 2 or more/,
    "--in 1GB/s --disk 1TB --reserve machine --replicas 1": /--reserve machine needs --replicas 2 or more/,
  }
  for (const [line, error] of Object.entries(errors)) {
    const { code, out, err } = await size(line)
    assert.deepEqual([code, out], [2, ""], line)
    assert.match(err, error)
  }
})
