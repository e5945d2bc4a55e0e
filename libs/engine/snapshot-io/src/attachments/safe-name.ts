/** Whether a file of this name can be written without leaving the folder of attachments. */
export function isSafeAttachmentName(name: string): boolean {
  return (
    !/[\0\\]/.test(name) && name.split('/').every((part) => part !== '' && part !== '.' && part !== '..')
  );
}
