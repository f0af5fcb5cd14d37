// Of a large fabric the stream leaves out the links of the overlay. A page asks for those that it shows.

import { useEffect } from 'react';
import { withParameters } from '../core/api';
import type { Links } from '../core/contract';
import { useFetched } from './fetched';
import type { WorldStore } from './store';

const EVERY_MS = 2000;

// Keeps the links of a mesh, or else of a node, in the store. Returns what is to be said if they are not all there.
export function useOverlay(store: WorldStore, { mesh, node }: { mesh?: string; node?: string | null }): string | null {
  const asks = store.overlayLeftOut && Boolean(mesh || node);
  const { data, error, isOfPathBefore } = useFetched<Links>(
    asks ? withParameters('/api/links', mesh ? { mesh } : { node }) : null,
    EVERY_MS,
  );
  const links = asks && !isOfPathBefore ? data?.links : undefined;
  useEffect(() => {
    if (!links) return undefined;
    store.setOverlay(mesh || node || '', links);
    return () => {
      if (store.overlayLeftOut) store.setOverlay('', []);
    };
  }, [store, store.loads, links, mesh, node]);
  if (!asks) return null;
  if (error) return `Links are not known: ${error}`;
  return data && data.left_out > 0 ? `${data.left_out} more links are too many to be shown.` : null;
}
