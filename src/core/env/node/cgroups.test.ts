import assert from "node:assert/strict"
import { test } from "node:test"
import { type GroupLimits, groupLimits } from "./cgroups.js"

const limitsOf = (groups: string, files: Record<string, string>): GroupLimits =>
  groupLimits((path) => (path === "/proc/self/cgroup" ? groups : files[path.replace("/sys/fs/cgroup/", "")]))

test("the lowest limit of a control group and its parents applies", () => {
  const files = {
    "pod/app/memory.max": "max\n",
    "pod/memory.max": "1000\n",
    "pod/app/cpu.max": "150000 100000\n",
    "pod/cpu.max": "max 100000\n",
  }
  assert.deepEqual(limitsOf("0::/pod/app\n", files), { memoryBytes: 1000, cores: 1.5 })
})

test("a container of version 1 finds its limits at the root", () => {
  const files = {
    "memory/memory.limit_in_bytes": "2000\n",
    "cpu,cpuacct/cpu.cfs_quota_us": "200000\n",
    "cpu,cpuacct/cpu.cfs_period_us": "100000\n",
  }
  assert.deepEqual(limitsOf("4:memory:/docker/a\n1:cpu,cpuacct:/docker/a\n0::/\n", files), {
    memoryBytes: 2000,
    cores: 2,
  })
})

test("the values for no limit are no limits", () => {
  const files = {
    "memory/memory.limit_in_bytes": "9223372036854771712\n",
    "cpu/cpu.cfs_quota_us": "-1\n",
    "cpu/cpu.cfs_period_us": "100000\n",
  }
  assert.deepEqual(limitsOf("4:memory:/\n1:cpu:/\n", files), { memoryBytes: Infinity, cores: Infinity })
})
