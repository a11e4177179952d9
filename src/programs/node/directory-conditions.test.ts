import assert from "node:assert/strict"
import { test } from "node:test"
import type { LogManager } from "../../broker/storage/log-manager.js"
import { directoryConditions } from "./directory-conditions.js"

test("a disk of any size is a warning below a fifth of free space", () => {
  const found = (sizeBytes: number, freeShare: number) => {
    const directories = [{ path: "/d", space: { sizeBytes, freeBytes: freeShare * sizeBytes, reserveBytes: 0 } }]
    const logs = { directories, allDirectories: directories } as unknown as LogManager
    return [...directoryConditions(logs)].map(({ kind, level, text }) => `${kind} ${level}: ${text}`).join()
  }
  assert.equal(found(2 ** 40, 0.21) + found(0, 0), "")
  for (const sizeBytes of [2 ** 30, 2 ** 40])
    assert.match(found(sizeBytes, 0.19), /^disk-space near: the disk of \/d has less than 20 % free/)
})
