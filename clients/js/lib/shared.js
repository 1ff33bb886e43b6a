"use strict";
// Shares state between all copies of this package in a process. Next.js loads one copy for pages and one for route
// handlers.
//
// The copies may be of different releases. So do not change the shape of a shared value, or the underscore members of a
// class passed to `shareClassesAcrossCopies`.

/**
 * Returns the process-wide value called `name`, creating it with `make` on first use.
 * @template T @param {string} name @param {() => T} make @returns {T}
 */
function processWideValue(name, make) {
  const key = Symbol.for(`tidemark.${name}`);
  if (!(key in globalThis)) Object.defineProperty(globalThis, key, { value: make() });
  return Reflect.get(globalThis, key);
}

/**
 * Makes `instanceof` accept instances from other copies of this package, and restores minified class names.
 * @param {Record<string, Function>} classes
 */
function shareClassesAcrossCopies(classes) {
  for (const [name, sharedClass] of Object.entries(classes)) {
    const brand = Symbol.for(`tidemark.class.${name}`);
    Object.defineProperty(sharedClass.prototype, brand, { value: true });
    Object.defineProperty(sharedClass, "name", { value: name });
    Object.defineProperty(sharedClass, Symbol.hasInstance, {
      /** Subclasses inherit this function, and get the ordinary `instanceof` check. @param {any} value */
      value(value) {
        return this === sharedClass ? value?.[brand] === true
          : Function.prototype[Symbol.hasInstance].call(this, value);
      },
    });
  }
}

module.exports = { shareClassesAcrossCopies, processWideValue };
