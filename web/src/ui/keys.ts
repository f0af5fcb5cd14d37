// Keys that work anywhere on a page, unless something is being typed or a dialog is open.

import { useEffect, useRef } from 'react';

// `handle` says whether the key was one of its own.
export function useKeys(handle: (key: string) => boolean): void {
  const latest = useRef(handle);
  latest.current = handle;
  useEffect(() => {
    const listener = (event: KeyboardEvent): void => {
      if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
      const typing = event.target instanceof Element && event.target.closest('input, select, textarea');
      if (!typing && !document.querySelector('dialog[open]') && latest.current(event.key)) event.preventDefault();
    };
    window.addEventListener('keydown', listener);
    return () => window.removeEventListener('keydown', listener);
  }, []);
}

export function useEscape(act: () => void): void {
  useKeys((key) => {
    if (key === 'Escape') act();
    return key === 'Escape';
  });
}
