// What stands in for a part of the page that has failed, so that a fault of these pages is not an empty screen.

import { Component } from 'react';

export class Boundary extends Component<{ children: React.ReactNode }, { error: string | null }> {
  override state = { error: null };

  static getDerivedStateFromError(error: unknown): { error: string } {
    return { error: error instanceof Error ? error.message : String(error) };
  }

  override render(): React.ReactNode {
    if (this.state.error === null) return this.props.children;
    return (
      <p className="problem" role="alert">
        This view has failed, by a fault of the console’s pages: {this.state.error}. That says nothing of the nodes.
        Reload the page, or use <code>grapevine top</code>.
      </p>
    );
  }
}
