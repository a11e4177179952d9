/** Loads the package lmdb, which the user installs for stores on the disk. It throws if the package is missing. */
import { createRequire } from "node:module"

export const loadLmdb = (): unknown => createRequire(import.meta.url)("lmdb")
