/** Loads the package lmdb, which the user installs for stores on the disk. It throws if the package is missing. */
import { unbundledRequire } from "../../base/optional-packages.js"

export const loadLmdb = (): unknown => unbundledRequire()("lmdb")
