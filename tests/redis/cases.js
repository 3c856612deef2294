// cases: runs the cases of one program in order, and ends it with the first failure.
'use strict';

exports.ports = process.argv.slice(2).map(Number);

exports.numbered = (prefix, n) => Array.from({length: n}, (_, i) => prefix + i);

exports.run = async (cases) => {
  // A promise that never settles lets the program end in silence.
  process.exitCode = 1;
  for (const each of cases) {
    console.log(each.name);
    await each();
  }
  process.exit(0);
};
