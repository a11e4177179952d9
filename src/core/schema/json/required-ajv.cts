/**
 * Gives access to ajv. The build copies the package into this module, so that all bundles in `dist` share one copy.
 *
 * Only `validator.ts` may import this file, because the path must be the same in every build.
 */
export = {
  Ajv2020: (require("ajv/dist/2020.js") as typeof import("ajv/dist/2020.js")).Ajv2020,
  fullFormats: (require("ajv-formats/dist/formats.js") as typeof import("ajv-formats/dist/formats.js")).fullFormats,
}
