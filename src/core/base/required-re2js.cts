/** Loads re2js on first use, as `required-packages.cts` does. It is separate so that a bundle can leave it out. */
export = (): typeof import("re2js") => require("re2js")
