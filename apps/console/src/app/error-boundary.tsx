import { Component, type ReactNode } from 'react';
import { ErrorAlert } from '../ui/error-alert.tsx';

interface ErrorBoundaryProps {
  /** The current route. Navigating to another one clears the error. */
  readonly address: string;
  readonly children: ReactNode;
}

/**
 * Keeps the navigation usable when a page fails to render, or when an upgrade has replaced its script files.
 */
export class ErrorBoundary extends Component<ErrorBoundaryProps, { readonly error?: unknown }> {
  override state: { readonly error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  override componentDidUpdate(previousProps: ErrorBoundaryProps) {
    if (previousProps.address !== this.props.address && this.state.error !== undefined)
      this.setState({ error: undefined });
  }

  override render() {
    const { error } = this.state;
    if (error === undefined) return this.props.children;
    const isScriptLoadError = error instanceof TypeError && /import|module/i.test(error.message);
    const shownError = isScriptLoadError ? new Error('The service was upgraded. Reload the page.') : error;
    return <ErrorAlert error={shownError} onRetry={() => location.reload()} />;
  }
}
