package clusterop

import "github.com/ringraft/ringraft/internal/op"

// Decoders has the operations of this package.
var Decoders = op.Decoders{
	op.CodeHello:          decodeHello,
	op.CodeMap:            decodeClusterMap,
	op.CodeStatus:         decodeStatus,
	op.CodeTransfer:       decodeTransfer,
	op.CodeSetConfig:      decodeSetConfig,
	op.CodeUpgrade:        decodeUpgrade,
	op.CodeSetNode:        decodeSetNode,
	op.CodeSetGroups:      decodeSetGroups,
	op.CodeRecover:        decodeRecoverGroup,
	op.CodeSave:           decodeSave,
	op.CodeReadSaved:      decodeReadSaved,
	op.CodeHistory:        decodeHistory,
	op.CodeSetReaders:     decodeSetReaders,
	op.CodeRestore:        decodeRestore,
	op.CodeSetUser:        decodeSetUser,
	op.CodeChangeUser:     decodeChangeUser,
	op.CodeListUsers:      decodeListUsers,
	op.CodeLogin:          decodeLogin,
	op.CodeInvite:         decodeInvite,
	op.CodeAccept:         decodeAccept,
	op.CodeRevoke:         decodeRevoke,
	op.CodeHotKeys:        decodeHotKeys,
	op.CodePin:            decodePin,
	op.CodeSetRule:        decodeSetRule,
	op.CodeBeginFlush:     decodeBeginFlush,
	op.CodeRestorePrivate: decodeRestorePrivate,
	op.CodeRestorePoint:   decodeRestorePoint,
	op.CodeClear:          decodeClear,
	op.CodeSetPriority:    decodeSetPriority,
}
