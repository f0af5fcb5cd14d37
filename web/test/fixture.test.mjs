// The fixture speaks as the server does: everything that it says is held against the server's own schema.

import { readFileSync } from 'node:fs';
import Ajv2020 from 'ajv/dist/2020.js';
import { expect, it } from 'vitest';
import { Fabric } from '../fixture/sim.mjs';
import { services } from '../fixture/telemetry.mjs';

const schema = JSON.parse(readFileSync('../tools/console/openapi.json', 'utf8'));
const ajv = new Ajv2020.default({ strict: false });
ajv.addSchema(schema, 'api');

function check(name, value) {
  const fits = ajv.getSchema(`api#/components/schemas/${name}`);
  if (!fits) throw new Error(`the schema has no ${name}`);
  expect(fits(JSON.parse(JSON.stringify(value))), `${name}: ${ajv.errorsText(fits.errors)}`).toBe(true);
}

it('what the fixture says fits the schema of the server', () => {
  const fabric = new Fabric({ nodes: 30, churn: 60 });
  const deltas = [];
  fabric.listeners.add((name, data) => {
    if (name === 'delta') deltas.push(data);
    if (name === 'timeline') check('Timeline', data);
  });
  check('World', fabric.world(false, fabric.supervisor));
  for (let i = 0; i < 200; i += 1) fabric.step(100);
  expect(deltas.length).toBeGreaterThan(20);
  for (const delta of deltas) check('Delta', delta);
  check('World', fabric.world(false, fabric.supervisor));
  check('History', fabric.history());
  check('Services', services(fabric));
});
